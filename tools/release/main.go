// Command release builds the files that are published for a version: archives with static binaries for six systems,
// packages for Debian's and Red Hat's families, for npm and for pip, and their checksums. The same commit gives the
// same bytes on any machine and day.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/botnode/botnode/tools/packages"
)

// programs are the binaries of an archive. The simulated Discord is one, so that a
// cluster can be tried without Go.
var programs = []string{"botnode", "discordsim"}

// release is the version that is being built.
type release struct {
	packages.Release // its time is that of the commit

	work  string // a folder for intermediate files
	out   string
	files []string // names in out
}

func main() {
	out := flag.String("out", "dist", "`folder` of the result, below the repository or absolute; it is emptied first")
	only := flag.String("only", "", "make only what is for this `system`, such as linux/amd64")
	flag.Parse()
	if err := run(*out, *only); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// run makes the release of the repository that this module lies in.
func run(out, only string) error {
	if err := os.Chdir(".."); err != nil {
		return err
	}
	chosen := packages.Systems
	if only != "" {
		system, err := packages.SystemOf(only)
		if err != nil {
			return err
		}
		chosen = []packages.System{system}
	}
	work, err := os.MkdirTemp("", "botnode-release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	r := &release{work: work, out: out}
	if err := errors.Join(os.RemoveAll(out), os.MkdirAll(out, 0o755)); err != nil {
		return err
	}
	if r.Version, r.Time, err = source(work); err != nil {
		return err
	}
	if r.License, err = os.ReadFile("LICENSE"); err != nil {
		return err
	}
	if err := r.save(r.NPMLauncher()); err != nil {
		return err
	}
	for _, t := range chosen {
		begun := time.Now()
		if err := r.make(t); err != nil {
			return fmt.Errorf("%s: %w", t, err)
		}
		fmt.Printf("%s, %.0f s\n", t, time.Since(begun).Seconds())
	}
	return r.sums()
}

// make builds all that there is for one system.
func (r *release) make(t packages.System) error {
	stage := filepath.Join(r.work, fmt.Sprintf("botnode_%s_%s_%s", r.Version, t.OS, t.Arch))
	if err := build(t, stage); err != nil {
		return err
	}
	if err := r.furnish(t, stage); err != nil {
		return err
	}
	if err := r.archive(t, stage); err != nil {
		return err
	}
	if err := r.packForLanguages(t, stage); err != nil {
		return err
	}
	if t.OS != "linux" {
		return nil
	}
	for _, format := range []string{"deb", "rpm"} {
		if err := r.pack(format, t.Arch, stage); err != nil {
			return fmt.Errorf("%s: %w", format, err)
		}
	}
	return nil
}
