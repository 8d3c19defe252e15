//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// group is the name of a control group, below which the pods have theirs.
type group string

// tree is where the machine has its control groups.
const tree = "/sys/fs/cgroup"

// newGroup makes a control group, with a folder for each controller.
func newGroup() (group, error) {
	g := group(fmt.Sprintf("kubernetes-%d", os.Getpid()))
	if err := handDown(); err != nil {
		return g, err
	}
	for _, dir := range g.dirs() {
		if err := os.Mkdir(dir, 0o755); err != nil { //nolint:gosec // as all control groups are
			return g, errors.Join(fmt.Errorf("a control group, which takes root: %w", err), g.remove())
		}
	}
	return g, nil
}

// handDown makes all controllers available to child groups, which version 2 of control groups needs. In version 1 the
// groups have them already.
func handDown() error {
	all, err := os.ReadFile(filepath.Join(tree, "cgroup.controllers"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	add := "+" + strings.Join(strings.Fields(string(all)), " +")
	return os.WriteFile(filepath.Join(tree, "cgroup.subtree_control"), []byte(add), 0)
}

// dirs are the group's folders: one, or with version 1 of control groups one for each controller.
func (g group) dirs() (all []string) {
	if _, err := os.Stat(filepath.Join(tree, "cgroup.controllers")); err == nil {
		return []string{filepath.Join(tree, string(g))}
	}
	controllers, _ := filepath.Glob(filepath.Join(tree, "*", "cgroup.procs"))
	for _, procs := range controllers {
		all = append(all, filepath.Join(filepath.Dir(procs), string(g)))
	}
	return all
}

// remove removes the group and those below it.
func (g group) remove() (err error) {
	for _, top := range g.dirs() {
		var below []string
		_ = filepath.WalkDir(top, func(path string, d fs.DirEntry, e error) error {
			if e == nil && d.IsDir() {
				below = append(below, path)
			}
			return nil
		})
		for _, dir := range slices.Backward(below) {
			err = errors.Join(err, os.Remove(dir))
		}
	}
	return err
}
