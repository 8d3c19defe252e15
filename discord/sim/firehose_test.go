package sim_test

import (
	"io"
	"net"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestFirehose: as many events as asked for, in order, with backpressure, to the
// shard asked for.
func TestFirehose(t *testing.T) {
	o := sim.Options{Guilds: 4, Shards: 2, MaxConcurrency: 2, PadMessages: 1100}
	onServer(t, o, func(t *testing.T, srv *server) {
		c, other := login(t, srv, all, 1, 2).guilds(2), login(t, srv, all, 0, 2).guilds(2)
		shard := 1
		run := srv.StartLoad(sim.Load{Kind: "firehose", N: 5000, Shard: &shard})
		last := c.seq
		for range 5000 {
			f := c.event("MESSAGE_CREATE")
			if *f.S != last+1 {
				t.Fatalf("s %d after %d", *f.S, last)
			}
			last = *f.S
		}
		if err := run.Wait(); err != nil {
			t.Fatal(err)
		}
		hear(t, other, []string{said(t, srv)})
		// A client that doesn't read holds the firehose up, and Close ends it.
		srv.StartLoad(sim.Load{Kind: "firehose"})
		wait.Until(t, "the queue fills", func() bool {
			for _, s := range srv.LiveSessions() {
				if s.Queued > 5000 {
					t.Fatalf("%d events queued", s.Queued)
				}
				if s.Queued > 400 {
					return true
				}
			}
			return false
		})
	})
}

func said(t *testing.T, srv *server) string {
	t.Helper()
	if _, err := srv.Say(sim.Say{Guild: srv.GuildIDs()[shardZero(srv)], Content: "still here"}); err != nil {
		t.Fatal(err)
	}
	return "still here"
}

// shardZero is the position of a guild of shard 0 of 2.
func shardZero(srv *server) int {
	for i, g := range srv.GuildIDs() {
		if g>>22%2 == 0 {
			return i
		}
	}
	return 0
}

// BenchmarkFirehose is the server's share of an event of 1.1 KB: the client only
// empties the socket.
func BenchmarkFirehose(b *testing.B) {
	for _, query := range []string{"", "&compress=zstd-stream", "&compress=zlib-stream"} {
		b.Run("x"+query, func(b *testing.B) {
			srv := startAt(b, sim.Options{Guilds: 10, PadMessages: 1100, KeepSent: 1}, new(net.Dialer).DialContext)
			c := srv.dial(srv.GatewayURL(), query)
			c.send(2, identify(srv.Token(), all))
			done := make(chan struct{})
			go func() { defer close(done); _, _ = io.Copy(io.Discard, c.ws.NetConn()) }()
			wait.Until(b, "the guilds", func() bool {
				live := srv.LiveSessions()
				return len(live) > 0 && live[0].Pending == 0
			})
			b.ResetTimer()
			srv.must(srv.RunLoad(b.Context(), sim.Load{Kind: "firehose", N: b.N}))
			wait.Until(b, "the events", func() bool { return srv.Ledger().Summary().Events >= b.N })
			b.StopTimer()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "events/s")
			_ = c.ws.NetConn().Close()
			<-done
		})
	}
}
