package gateway

import (
	"context"
	"net"
	"time"

	"github.com/botnode/botnode/internal/rawio"
)

// If the network path to Discord dies silently, as when a cable is pulled, the zombie rule notices within
// two heartbeats: 82 s at Discord's interval of 41.25 s (events/gateway.mdx, "Sending Heartbeats"). TCP
// keepalive notices sooner, since it needs only an ACK from the peer's kernel, not an answer from Discord.
// A false alarm costs a RESUME.
const (
	// probeAfter is the idle time before the first keepalive probe, and probeEvery the time between probes.
	probeAfter = 4 * time.Second
	probeEvery = 2 * time.Second
	// probes is how many unanswered probes end the connection.
	probes = 2
	// unackedMost is how long sent data may stay unacknowledged, where the kernel supports that. No probes
	// are sent while data is in flight, and data may be sent just before the probes would give up, so the
	// two times can add up.
	unackedMost = probeAfter + probes*probeEvery
)

// dialTCP opens a connection that fails 8 to 16 s after its network path has died.
func dialTCP(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: probeAfter, Interval: probeEvery, Count: probes},
		Control:         boundUnacked,
	}
	c, err := d.DialContext(ctx, network, addr)
	return rawio.Wrap(c), err
}
