//go:build !linux

package releases

import "os/exec"

func syncDisk(string) error { return exec.Command("/bin/sync").Run() }
