//go:build !linux

package files

import (
	"errors"
	"os"
)

// supported returns why files can't be replicated on this system. The rest of this file is never reached: it only
// lets the package compile. system_linux.go has the real code.
func supported() error {
	return errors.New("replicating files requires Linux, which reports each write at once: use a container")
}

const readFlags = os.O_RDONLY

type queue struct{}

func newQueue() (*queue, error) { return nil, supported() }

func (*queue) add(string) (int, error) { return 0, supported() }
func (*queue) remove(int)              {}
func (*queue) notify(func())           {}
func (*queue) close()                  {}
func (*queue) read(func(event))        {}

func lease(*os.File) error           { return supported() }
func isReadOnly(string) bool         { return true }
func isOnSameMount(_, _ string) bool { return false }
func endLease(*os.File)              {}
func awaitChange(*os.File)           {}
func syncFileSystem(*os.File) error  { return supported() }
func stampOf(os.FileInfo) stamp      { return stamp{} }
