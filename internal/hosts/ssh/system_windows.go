package ssh

import (
	"io/fs"
	"syscall"
)

// hasSharing says that this system's ssh can share a connection.
const hasSharing = false

// isOwn is needed only with hasSharing.
func isOwn(fs.FileInfo) bool { return false }

// ownGroup keeps a Ctrl-C from ending ssh, because this program may need its connections to stop in good order.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
