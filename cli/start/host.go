package start

import (
	"context"
	"net"
	"net/http"
	"os"

	"github.com/botnode/botnode/internal/process"
)

// Host takes the place of the operating system's process, so that a test can run several command lines side by side on
// a virtual clock. With a Host, `start` doesn't change the Go runtime's settings, and the goroutine that reports a
// fatal error isn't blocked.
type Host interface {
	// RoundTripper carries the requests to a node's admin API.
	http.RoundTripper
	// DialContext carries the connections to Discord of a command that runs no node.
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	// Signals delivers the signals that end a node.
	Signals() <-chan os.Signal
	// NewProcess is process.New on the host's network. The host has to kill whatever `start` leaves running.
	NewProcess(process.Options) (*process.Process, error)
}
