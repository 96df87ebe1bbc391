package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rancher/fleet/e2e/bench"
	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
)

// place is what a benchmark runs on.
type place struct {
	root string
	// subjects are the working tree and, with --baseline, another commit.
	subjects []subject
	// profiled says that the one profile of this call was taken.
	profiled bool

	folder string
}

// subject is a version of the product that is measured.
type subject struct {
	// source has the charts. program is a copy, so that a build during the run does not mix two versions.
	source, program string
	machine         bench.Machine
}

// prepare builds what is missing and clears away what killed runs have left.
func prepare(c *cli.Context) (*place, error) {
	root, err := lab.FindRoot()
	if err != nil {
		return nil, err
	}
	var baseline stage.Checkout
	if revision := c.String("baseline"); revision != "" {
		if baseline, err = stage.CheckOut(c.Context, root, revision); err != nil {
			return nil, fmt.Errorf("--baseline: %w", err)
		}
	}
	program := c.String("fleet")
	if program == "" {
		if program, err = stage.BuildProduct(c.Context, root, os.Stderr); err != nil {
			return nil, err
		}
	}
	if _, err := lab.Build(c.Context, root, c.String("version"), os.Stderr); err != nil {
		return nil, err
	}
	if err := bench.ClearLeftovers(c.Context, root); err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "fleet-bench-")
	if err != nil {
		return nil, fmt.Errorf("folder for the fleet binary: %w", err)
	}
	p := &place{root: root, folder: folder}
	if err = p.add(c, root, program); err == nil && baseline.Commit != "" {
		err = p.addBaseline(c, baseline)
	}
	if err != nil {
		p.remove()
		return nil, err
	}
	return p, nil
}

func (p *place) add(c *cli.Context, source, program string) (err error) {
	s := subject{source: source, program: filepath.Join(p.folder, fmt.Sprint("fleet-", len(p.subjects)))}
	if err := stage.CopyProgram(program, s.program); err != nil {
		return err
	}
	s.machine, err = bench.ThisMachine(c.Context, p.root, s.program, c.String("version"))
	p.subjects = append(p.subjects, s)
	return err
}

func (p *place) addBaseline(c *cli.Context, baseline stage.Checkout) error {
	program, err := baseline.Build(c.Context, p.root, os.Stderr)
	if err != nil {
		return err
	}
	if err := p.add(c, baseline.Dir, program); err != nil {
		return err
	}
	p.subjects[1].machine.Commit = baseline.Commit[:12]
	return nil
}

func (p *place) remove() { _ = os.RemoveAll(p.folder) }
