package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const nodeNamespaces = 0

// lockSlot takes a slot, or returns EADDRINUSE if another process holds it.
func lockSlot(number int) (*slot, error) {
	path := filepath.Join(os.TempDir(), fmt.Sprintf("fleet-lab-slot-%d", number))
	lock, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|unix.O_EXLOCK|unix.O_NONBLOCK, 0o600)
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = unix.EADDRINUSE
	}
	if err != nil {
		return nil, fmt.Errorf("slot %d: %w", number, err)
	}
	return &slot{number: number, lock: lock}, nil
}

func checkRights() error {
	return errors.New("lab nodes need Linux: use scripts/lab up --processes, or scripts/e2e --provider k3d")
}
