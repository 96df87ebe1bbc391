package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/strvals"

	"github.com/rancher/fleet/pkg/userfile"
)

// maxValuesFile is the size limit of the Secret in which Helm stores the values.
const maxValuesFile = 1 << 20

func chartValueFlags(chart string) []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "values", Aliases: []string{"f"}, Usage: "YAML file with values of the " + chart + " chart, or - for standard input; repeatable"},
		&cli.StringSliceFlag{Name: "set", Usage: "value of the " + chart + " chart, as for helm: KEY=VALUE; repeatable"},
		&cli.StringSliceFlag{Name: "set-string", Usage: "like --set, but the value is always a string"},
	}
}

// chartValues merges the flags in the same order as helm.
func chartValues(c *cli.Context) (chartutil.Values, error) {
	values := chartutil.Values{}
	for _, file := range c.StringSlice("values") {
		data, err := readValuesFile(c, file)
		if err != nil {
			return nil, fmt.Errorf("--values %s: %w", file, err)
		}
		parsed, err := userfile.Values(data)
		if err != nil {
			return nil, fmt.Errorf("--values %s: %w", file, err)
		}
		values = userfile.MergeValues(values, parsed)
	}
	for _, text := range c.StringSlice("set") {
		if err := strvals.ParseInto(text, values); err != nil {
			return nil, usagef("--set: %w", err)
		}
	}
	for _, text := range c.StringSlice("set-string") {
		if err := strvals.ParseIntoString(text, values); err != nil {
			return nil, usagef("--set-string: %w", err)
		}
	}
	return values, nil
}

func readValuesFile(c *cli.Context, path string) ([]byte, error) {
	input := c.App.Reader
	if path != standardInput {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		input = file
	}
	data, err := io.ReadAll(io.LimitReader(input, maxValuesFile+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxValuesFile {
		return nil, fmt.Errorf("the file is larger than the limit of %d bytes", maxValuesFile)
	}
	return userfile.Text(data)
}
