package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/rancher/fleet/pkg/kube/doctest"
)

func TestReferenceCLI(t *testing.T) {
	var index, sections strings.Builder
	index.WriteString("| Command | Summary |\n|---|---|\n")
	trailingSpace := regexp.MustCompile(`(?m) +$`)

	var describe func(parent string, commands []*cli.Command)
	describe = func(parent string, commands []*cli.Command) {
		for _, command := range commands {
			if command.Hidden {
				continue
			}
			name := parent + " " + command.Name
			code, help, _ := typed(append(strings.Fields(name)[1:], "--help")...)
			require.Zero(t, code, name)
			fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), command.Usage)
			fmt.Fprintf(&sections, "\n## %s\n\n```text\n%s\n```\n", name, trailingSpace.ReplaceAllString(strings.TrimSpace(help), ""))
			describe(name, command.Subcommands)
		}
	}
	describe("fleet", newApp(io.Discard, io.Discard).Commands)

	doctest.Section(t, "../../docs/reference/cli.md", "commands", index.String()+sections.String())
}
