package worker

import (
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

func TestUsageCountsAllProcessesOfACopy(t *testing.T) {
	// The busy process has left the group, as the programs of pm2 do.
	b := newBed(t, `setsid sh -c 'while :; do :; done' & exec sleep 300`)
	l := b.started()
	wait.For(t, "a measurement", func() error {
		u := l.expect(link.OpBeat).Usage[1]
		return wait.That(u.Processes == 2 && u.MemoryBytes > 100<<10 && u.CPUPercent > 0, "the usage is %+v", u)
	})
}

func TestUsageCountsAProgramsCodeOnce(t *testing.T) {
	const sleepers = 20
	l := newBed(t, `for i in $(seq 19); do sleep 300 & done; exec sleep 300`).started()
	wait.For(t, "a measurement", func() error {
		u := l.expect(link.OpBeat).Usage[1]
		// Each sleep has about 100 KiB of its own, and over 1 MiB of code and of the C library.
		isRight := u.MemoryBytes > 1<<20 && u.MemoryBytes < sleepers*512<<10
		return wait.That(u.Processes == sleepers && isRight, "the usage is %+v", u)
	})
}

func TestUsageTellsHelperProcessesFromTheBot(t *testing.T) {
	const (
		connect = `exec 3<>/dev/tcp/127.0.0.1/${BOTNODE_WORKER_URL##*:}; `
		grow    = `printf -v large %20000000s; sleep 300; true`
	)
	for name, tc := range map[string]struct {
		script   string
		isHelper bool
	}{
		"a child that has inherited the connection": {connect + "(" + grow + "); true", true},
		"a bot below its launcher":                  {"(" + connect + grow + "); true", false},
		"a shard below its manager":                 {connect + "(" + connect + grow + "); true", false},
		"a launcher above the bot":                  {"(" + connect + "sleep 300) & " + grow, false},
		"nothing has connected":                     {"(" + grow + "); true", false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newBed(t, "exec bash -c '"+tc.script+"'").started()
			var u link.Usage
			wait.Until(t, "a process has grown", func() bool {
				u = l.expect(link.OpBeat).Usage[1]
				return u.MemoryBytes > 20e6
			})
			if isHelper := u.HelperBytes > u.MemoryBytes/2; isHelper != tc.isHelper {
				t.Errorf("the usage is %+v", u)
			}
		})
	}
}
