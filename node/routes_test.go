package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// routes is a cluster whose follower from sends requests to its follower to.
type routes struct {
	*lab.Lab
	t                *testing.T
	ctx              context.Context
	leader, from, to string
}

func newRoutes(t *testing.T) *routes {
	t.Helper()
	l, ctx := cluster(t, "joe", "mike", "robert")
	leader, _ := labtest.Leader(ctx, t, l)
	followers := labtest.Others(l, leader)
	r := &routes{Lab: l, t: t, ctx: ctx, leader: leader, from: followers[0], to: followers[1]}
	l.Node(r.to).ServeWorkerMessages(func([]byte) error { return nil })
	l.Node(r.to).ServeExecs(func(context.Context, []byte) ([]byte, error) { return nil, errors.New("no such exec") })
	return r
}

func (r *routes) machines(ids ...string) (machines []int) {
	for _, id := range ids {
		machines = append(machines, slices.Index(r.Nodes(), id))
	}
	return machines
}

// impair changes what happens to all packets between some nodes.
func (r *routes) impair(link memnet.Link, ids ...string) (mend func()) {
	return r.Net().Break(memnet.Fault{From: r.machines(ids...), To: r.machines(ids...), Link: link})
}

// deliver repeats a worker's message as its node does, and returns how long it took to arrive.
func (r *routes) deliver() time.Duration {
	r.t.Helper()
	began := time.Now()
	wait.For(r.t, "the message arrives", func() error {
		ctx, cancel := context.WithTimeout(r.ctx, 3*time.Second)
		defer cancel()
		return r.Node(r.from).SendWorkerMessages(ctx, r.to, []byte("hello"))
	})
	return time.Since(began)
}

// namesNoRoute reads the status of all living nodes for some time.
func (r *routes) namesNoRoute(length time.Duration) {
	r.t.Helper()
	for end := time.Now().Add(length); time.Now().Before(end); must(r.t, pause.For(r.ctx, 50*time.Millisecond)) {
		for _, id := range r.Living() {
			if st := labtest.Status(r.ctx, r.t, r.Node(id)); hasProblem(st, "route_broken") {
				r.t.Fatalf("%s: %+v", id, st.Problems)
			}
		}
	}
}

func TestRequestsGoThroughTheLeaderWhileARouteIsBroken(t *testing.T) {
	for name, ends := range map[string][2][]int{"both ways": {{0, 1}, {0, 1}}, "out": {{0}, {1}}, "back": {{1}, {0}}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *testing.T) {
				r := newRoutes(t)
				must(t, r.Move(r.ctx, 0, r.to))
				cut := memnet.Fault{Link: memnet.Link{Cut: true}}
				pair := r.machines(r.from, r.to)
				for i := range ends[0] {
					cut.From = append(cut.From, pair[ends[0][i]])
					cut.To = append(cut.To, pair[ends[1][i]])
				}
				mend := r.Net().Break(cut)
				if first, next := r.deliver(), r.deliver(); first > time.Second || next > 10*time.Millisecond {
					t.Errorf("the first message took %v, and the next %v", first, next)
				}
				for range 30 { // long enough for gossip to give a node up
					r.allRequestsArrive()
					must(t, pause.For(r.ctx, time.Second))
				}
				for _, id := range r.Nodes() {
					st := problem(r.ctx, t, r.Node(id), "route_broken", "between nodes "+r.from+" and "+r.to)
					if len(st.Problems) != 1 || st.Health != "degraded" {
						t.Errorf("%s: health %s, problems %+v", id, st.Health, st.Problems)
					}
				}

				mend()
				wait.Until(t, "all is well", func() bool {
					return labtest.Status(r.ctx, t, r.Node(r.from)).Health == "ok"
				})
				r.impair(memnet.Link{Delay: 20 * time.Millisecond}, r.from, r.leader)
				if took := r.deliver(); took > 10*time.Millisecond {
					t.Errorf("a message still goes through the leader: it took %v", took)
				}
			})
		})
	}
}

// allRequestsArrive tries the other kinds of request that one follower sends to another.
func (r *routes) allRequestsArrive() {
	r.t.Helper()
	n := r.Node(r.from)
	if _, err := n.CallExecs(r.ctx, r.to, nil); err == nil || !strings.Contains(err.Error(), "no such exec") {
		r.t.Errorf("exec: %v", err)
	}
	if found, err := n.Stories().Search(r.ctx, story.Query{}); err != nil || len(found.Missing) > 0 {
		r.t.Errorf("why: %+v, %v", found.Missing, err)
	}
	ctx, cancel := context.WithTimeout(r.ctx, time.Second)
	defer cancel()
	leave := fmt.Appendf(nil, `{"guild_id":"%d","channel_id":null}`, r.Discord().GuildIDs()[0])
	must(r.t, n.Speak(ctx, "default", 0, discord.OpVoiceStateUpdate, leave))
}

func TestLeaderPassesOnOnlyWhatFollowersNeed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		r := newRoutes(t)
		leader, to := r.Node(r.leader).Addr(), fmt.Sprintf("%c%s", len(r.to), r.to)
		const propose, workers, forward = "\x01", "\x09", "\x0a"
		must(t, r.Node(r.from).CallForward(r.ctx, leader, workers+to))
		refuses := func(n *node.Node, request string) {
			if err := n.CallForward(r.ctx, leader, request); !strings.Contains(fmt.Sprint(err), "not_forwarded") {
				t.Errorf("%q: %v", request, err)
			}
		}
		for _, request := range []string{"", workers + to[:2], workers + "\x03eve", propose + to, forward + to} {
			refuses(r.Node(r.from), request)
		}
		stranger, end, err := r.Outside("eve")
		must(t, err)
		defer end()
		refuses(stranger, workers+to)
	})
}

func TestNoRouteIsNamedForANodeThatIsAway(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		r := newRoutes(t)
		r.namesNoRoute(6 * time.Second)
		mend := r.impair(memnet.Link{Cut: true}, r.from, r.to)
		r.namesNoRoute(2 * time.Second)
		mend()
		r.namesNoRoute(6 * time.Second)

		// The node is silent for all, and the leader hears it first when it is back.
		mend = r.impair(memnet.Link{Cut: true}, r.from, r.to)
		mendLeaders := r.impair(memnet.Link{Cut: true}, r.leader, r.to)
		r.namesNoRoute(8 * time.Second)
		mendLeaders()
		r.namesNoRoute(2 * time.Second)
		mend()

		r.Kill(r.to)
		r.namesNoRoute(8 * time.Second)
		must(t, r.Restart(r.ctx, r.to))
		r.namesNoRoute(6 * time.Second)
	})
}
