package proctable

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// SocketsTo returns the TCP sockets of this machine that are connected to a port, named as by Process.Sockets.
func SocketsTo(port int) map[string]bool {
	const remoteAddress, inode = 2, 9 // the indexes of those fields
	suffix := fmt.Sprintf(":%04X", port)
	found := make(map[string]bool)
	for _, name := range []string{"tcp", "tcp6"} {
		table, _ := os.ReadFile("/proc/self/net/" + name) // a kernel may lack IPv6
		for line := range strings.Lines(string(table)) {
			if f := strings.Fields(line); len(f) > inode && strings.HasSuffix(f[remoteAddress], suffix) {
				found["socket:["+f[inode]+"]"] = true
			}
		}
	}
	return found
}

// Sockets returns the names of the sockets that the process has open.
func (p Process) Sockets() []string {
	open := detail(p.PID, procfs.Proc.FileDescriptorTargets)
	return slices.DeleteFunc(open, func(name string) bool { return !strings.HasPrefix(name, "socket:") })
}
