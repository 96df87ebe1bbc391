package bundlereader

import (
	"fmt"
	"io/fs"
)

// CheckConfig validates a fleet.yaml without reading anything that it refers to.
func CheckConfig(checkout fs.FS, file string) error {
	info, err := fs.Stat(checkout, file)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || info.Size() > maxConfigBytes {
		return fmt.Errorf("%s: must be a regular file of at most %d bytes", file, maxConfigBytes)
	}
	data, err := fs.ReadFile(checkout, file)
	if err != nil {
		return err
	}
	config := &fleetYAML{}
	if _, err := decode(file, data, config); err != nil {
		return err
	}
	if err := config.validate(); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}
