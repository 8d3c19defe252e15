package cli

import (
	"context"
	"testing"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

func TestUnhold(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := heldBed(t)
		b.run("unhold", 0, "^the bots are no longer on hold")
		b.run("unhold", 0, "^nothing to do: the bots aren't on hold\n$")
		b.must(b.lab.WaitSettled(b.ctx))
	})
}

// heldBed returns a new cluster of one node that was started with --hold-bots.
func heldBed(t *testing.T) *workerBed {
	t.Helper()
	b := &workerBed{T: t}
	b.lab, b.ctx = labtest.New(t, lab.Options{Tune: func(_ string, o *node.Options) { o.HoldBots = true }}, "joe")
	_, joe := labtest.Leader(b.ctx, t, b.lab)
	wait.Until(t, "the bot is known", func() bool { return len(labtest.Status(b.ctx, t, joe).Bots) > 0 })
	host := b.lab.Net().Host()
	server, err := admin.NewServer(admin.ServerOptions{Listener: simtest.Listen(t, host), Backend: joe.Admin()})
	b.must(err)
	server.Start()
	t.Cleanup(func() { b.must(server.Stop(context.Background())) })
	b.host = clientHost{client: simtest.Client(t, host)}
	b.addr = server.Addr()
	return b
}
