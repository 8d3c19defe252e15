package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard/protocol"
	"github.com/botnode/botnode/trust"
)

// TestNoTwoMachinesShareAnEnrolment has many machines ask at once for one id,
// with one token, at two nodes: what the first ones got is void, so each must
// have another number.
func TestNoTwoMachinesShareAnEnrolment(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 2, nil)
		token := labtest.JoinToken(ctx, t, l.Node("node1"), time.Minute).Token
		var mu sync.Mutex
		got := make(map[uint64]int)
		var asking sync.WaitGroup
		for i := range 12 {
			asking.Go(func() {
				var e uint64
				err := wait.Try(wait.Patience, func() (err error) { // as a joiner asks again when another was quicker
					e, err = l.Node(name(i%2)).Enrol(ctx, token, "twin", fmt.Sprint("10.0.0.", i, ":1"))
					return err
				})
				mu.Lock()
				defer mu.Unlock()
				if got[e]++; err != nil {
					t.Error(err)
				}
			})
		}
		asking.Wait()
		for e, n := range got {
			if n > 1 {
				t.Errorf("%d machines have certificates by enrolment %d", n, e)
			}
		}
	})
}

// TestAWaitingRequestRevokesNoNewerCertificate: a joiner is restarted while its request waits at a node that is cut
// off. Its next process gets a certificate elsewhere.
func TestAWaitingRequestRevokesNoNewerCertificate(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		token := labtest.JoinToken(ctx, t, l.Node("node1"), time.Hour).Token
		must(t, l.Node("node3").Sync(ctx))
		heal := l.Net().Partition([]int{2}, []int{0, 1})
		late := make(chan error, 1)
		go func() {
			_, err := l.Node("node3").Enrol(ctx, token, "joiner", "10.0.0.1:1")
			late <- err
		}()
		time.Sleep(100 * time.Millisecond) // on the virtual clock
		newer, err := l.Node("node1").Enrol(ctx, token, "joiner", "10.0.0.1:1")
		must(t, err)
		heal()
		if err := <-late; err == nil || errors.Is(err, errs.ErrRefused) || !strings.Contains(err.Error(), "meanwhile") {
			t.Errorf("the waiting request has ended with %v, want an error after which a joiner asks again", err)
		}
		l.Node("node1").View(func(s *fsm.State) {
			if member, _ := s.Trust().Member("joiner"); member.Enrolment != newer {
				t.Errorf("enrolment %d counts, and the joiner has %d", member.Enrolment, newer)
			}
		})
	})
}

// TestAMachineThatWouldNotBeLetInShutsNobodyOut asks under the id of a voter that
// is down, from another address: its certificate stays good.
func TestAMachineThatWouldNotBeLetInShutsNobodyOut(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		token := labtest.JoinToken(ctx, t, l.Node("node1"), time.Minute).Token
		l.Kill("node3")
		wait.Until(t, "the refusal", func() bool {
			err := l.TryJoin(ctx, "node3", token)
			return err != nil && strings.Contains(err.Error(), "belongs to a voter at")
		})
		must(t, l.Restart(ctx, "node3"))
	})
}

// Why the id of a node isn't given to another machine.
const (
	isUp   = "a node with that id is up and running"
	mayRun = "a node with that id may still be running"
)

// wantRefusal asserts the kind of an error, and words of its text and of its hint.
func wantRefusal(t *testing.T, err, kind error, words, hint string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), words) || !strings.Contains(errs.Hint(err), hint) {
		t.Errorf("got %v (%s), want %v: %s (%s)", err, errs.Hint(err), kind, words, hint)
	}
}

// TestARunningNodeKeepsItsID asks for a certificate under the id and the address of a node that runs, while the asked
// node or the leader doesn't reach it.
func TestARunningNodeKeepsItsID(t *testing.T) {
	const leader, asked, running = 0, 1, 2
	for name, tt := range map[string]struct {
		cut, from []int
		heals     bool // during the request
		want      error
		words     string
	}{
		"no cut":                    {want: errs.ErrRefused, words: isUp},
		"the asked node is cut off": {[]int{asked}, []int{leader, running}, true, errs.ErrNoQuorum, "no quorum"},
		"the two are apart":         {[]int{asked}, []int{running}, false, errs.ErrNotReady, mayRun},
		"only a third one hears it": {[]int{running}, []int{leader, asked}, false, errs.ErrNotReady, mayRun},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			l, ctx := secureLab(t, 4, nil)
			ids := l.Nodes()
			if id, _, _ := l.Leader(); id != ids[leader] {
				t.Fatalf("%s leads", id)
			}
			token := labtest.JoinToken(ctx, t, l.Node(ids[leader]), time.Hour).Token
			must(t, l.WaitSettled(ctx))
			time.Sleep(time.Second) // on the virtual clock: the asked node learns of the token
			heal := func() {}
			if tt.cut != nil {
				heal = sync.OnceFunc(l.Net().Partition(tt.cut, tt.from))
			}
			time.Sleep(10 * time.Second) // on the virtual clock, and longer than gossip needs to see a death
			if tt.heals {
				time.AfterFunc(time.Second, heal)
			}
			twin := l.Node(ids[running])
			_, err := l.Node(ids[asked]).Enrol(ctx, token, ids[running], twin.Addr())
			wantRefusal(t, err, tt.want, tt.words, "stop the other node first")
			heal()
			must(t, l.WaitSettled(ctx))
			l.Node(ids[leader]).View(func(s *fsm.State) {
				if !s.IsUp(twin.Self()) {
					t.Error("the running node counts as down")
				}
			})
		})
	}
}

// unheardThird starts three nodes, and cuts node3 off until gossip has seen its death. It is still up in the state.
// enrol asks a node for a certificate under node3's id and address.
func unheardThird(t *testing.T) (l *lab.Lab, ctx context.Context, enrol func(at string) error) {
	t.Helper()
	l, ctx = secureLab(t, 3, nil)
	if id, _, _ := l.Leader(); id != "node1" {
		t.Fatalf("%s leads", id)
	}
	token := labtest.JoinToken(ctx, t, l.Node("node1"), time.Hour).Token
	l.Net().Partition([]int{2}, []int{0, 1})
	time.Sleep(20 * time.Second) // on the virtual clock
	return l, ctx, func(at string) error {
		_, err := l.Node(at).Enrol(ctx, token, "node3", l.Node("node3").Addr())
		return err
	}
}

// TestAnIDIsFreeOnlyAfterItsLease: a new leader doesn't know when the last one answered the node, though neither
// gossip nor a link hears it.
func TestAnIDIsFreeOnlyAfterItsLease(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx, enrol := unheardThird(t)
		must(t, l.Node("node1").Admin().Nodes.TransferLeadership(ctx, "node2"))
		time.Sleep(protocol.DefaultTiming().Fresh / 2)
		wantRefusal(t, enrol("node1"), errs.ErrNotReady, mayRun, "stop the other node first")
		time.Sleep(protocol.DefaultTiming().Unheard())
		must(t, enrol("node1"))
	})
}

// TestANodeWithoutItsKeysDoesNotSpeakPlainly loses the keys of a node on
// loopback, where TLS isn't the default, with and without a snapshot: it ends as
// soon as it sees that its cluster has TLS.
func TestANodeWithoutItsKeysDoesNotSpeakPlainly(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprintf("snapshot=%v", snapshot), func(t *testing.T) {
			lost, fatal := false, make(chan error, 1)
			l, ctx := secureLab(t, 1, func(_ string, o *node.Options) {
				if lost {
					o.ClusterTLS = false
					o.Memory.LoseKeys()
					o.Fatal = func(err error) { fatal <- err }
				}
			})
			labtest.Put(ctx, t, l, "a")
			if snapshot {
				must(t, l.Node("node1").TakeSnapshot(ctx))
			}
			l.Kill("node1")
			lost = true
			once, cancel := context.WithCancel(ctx)
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- l.Restart(once, "node1") }()
			var err error
			select {
			case err = <-ended:
			case err = <-fatal:
				cancel()
				<-ended
			}
			if !errors.Is(err, keys.ErrGone) || snapshot && !errors.Is(err, trust.ErrNoKey) {
				t.Errorf("it ended with %v", err)
			}
		})
	}
}

// TestAQuietClusterOutlivesItsSecrets rotates more often than a node keeps
// secrets, after the last snapshot that its log would ask for.
func TestAQuietClusterOutlivesItsSecrets(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 1, nil)
		labtest.Put(ctx, t, l, "a")
		must(t, l.Node("node1").TakeSnapshot(ctx))
		for epoch := uint64(2); epoch <= 19; epoch++ {
			must(t, l.Node("node1").Keys().RotateTLS(ctx))
			wait.Until(t, fmt.Sprint("epoch ", epoch), labtest.Rotated(l.Node("node1"), epoch))
		}
		restart(ctx, t, l, "node1")
		labtest.Put(ctx, t, l, "b")
	})
}
