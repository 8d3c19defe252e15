//go:build unix

package chaos

import (
	"testing"
	"time"
)

// TestUnplugged has the way from an owner to Discord swallow every packet, in both directions, while Discord's heartbeats
// are as far from each other as they really are. Its shards are elsewhere long before a heartbeat would have told: the
// kernel finds out in 7 to 17 s, and the leader moves them after some six more.
func TestUnplugged(t *testing.T) {
	t.Parallel()
	o := realOptions(t, max(*seedFlag, 1), 35*time.Second)
	if !o.network {
		t.Skip("a network that swallows packets needs Linux, root and /dev/net/tun")
	}
	o.disks, o.beat, o.rate = false, 41250*time.Millisecond, 20 // it lasts long, and few messages tell a silence of a second
	cut := fault{n: 1, kind: kindOf("net-discord"), at: calm, length: 33 * time.Second, seed: o.seed}
	silences := try(t, o, []fault{cut}).silences[cut.kind.name]
	if len(silences) != 1 || silences[0] < second || silences[0] > 30*time.Second {
		t.Errorf("silent for %v: at least one second, or nothing was cut off, and at most 30", silences)
	}
	t.Logf("silent for %v", silences)
}
