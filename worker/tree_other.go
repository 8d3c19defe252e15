//go:build !unix

package worker

import (
	"context"
	"errors"
	"io/fs"
	"os/exec"
	"syscall"
)

// supported returns why workers can't run on this system. The rest of this file is never reached: it only lets the
// package compile. tree_unix.go has the real code.
func supported() error {
	return errors.New("workers require Linux or macOS, since they are paused and stopped with signals: " +
		"use WSL or a container")
}

type tree struct{}

func startTree(*exec.Cmd) (*tree, error) { return nil, supported() }

func (*tree) terminate() {}
func (*tree) kill()      {}
func (*tree) pause()     {}
func (*tree) resume()    {}
func (*tree) release()   {}

func (*tree) consumption() Consumption { return Consumption{} }
func (*tree) signalIDs() []int         { return nil }
func (*tree) countOthers() int         { return 0 }

func (*tree) waitTerminated(context.Context) error { return nil }
func (*tree) waitKilled(context.Context) error     { return nil }

func ownSession() *syscall.SysProcAttr { return nil }

func owned(fs.FileInfo) bool { return false }
