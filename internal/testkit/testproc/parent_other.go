//go:build unix && !linux

package testproc

import "syscall"

func attributes(Options) *syscall.SysProcAttr { return nil }
