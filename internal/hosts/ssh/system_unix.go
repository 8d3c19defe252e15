//go:build unix

package ssh

import (
	"io/fs"
	"os"
	"syscall"
)

// hasSharing says that this system's ssh can share a connection.
const hasSharing = true

// isOwn reports whether a file belongs to the user.
func isOwn(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Getuid()
}

// ownGroup keeps a Ctrl-C from ending ssh, because this program may need its connections to stop in good order.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}
