//go:build !unix

package worker

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
)

// supported refuses workers here. Nothing below is reached.
func supported() error {
	return errors.New("a worker needs Linux or macOS, whose signals pause and stop it: use WSL or a container")
}

type tree struct{}

func startTree(*exec.Cmd) (*tree, error) { return nil, supported() }

func (*tree) terminate() {}
func (*tree) kill()      {}
func (*tree) pause()     {}
func (*tree) resume()    {}
func (*tree) release()   {}

func (*tree) wait(context.Context) error { return nil }

func endedItself(*os.ProcessState) bool { return true }
func owned(fs.FileInfo) bool            { return false }
