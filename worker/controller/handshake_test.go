package controller_test

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

var (
	pathsOfACopy = []string{link.PathAddon, link.PathOutput, link.PathChannel}
	plainHello   = link.Message{Op: link.OpHello}
)

func TestWhichKeyOpensASupervisorsLink(t *testing.T) {
	withSession(t, func(b *bed) {
		ofACopy := b.joe.supervise(rules{}).start().key
		ofAnExec, _ := b.joe.host.NewExecKey(b.Context(), bot)
		for name, tc := range map[string]struct {
			key     string
			refusal int
		}{
			"the node's secret":     {ownSecret, 0},
			"a key with the rights": {b.addKey("run", protocol.SupervisorRights), 0},
			"a key that lacks one":  {b.addKey("web", fsm.RightEvents|fsm.RightREST), http.StatusForbidden},
			"the key of a copy":     {ofACopy, http.StatusForbidden},
			"the key of an exec":    {ofAnExec, http.StatusForbidden},
			"a mistyped key":        {ownSecret + "x", http.StatusUnauthorized},
			"no key":                {"", http.StatusUnauthorized},
		} {
			got := b.joe.refusal(link.PathSupervisor, tc.key)
			isDelayed := b.joe.wrongKeys.Swap(0) > 0
			if got != tc.refusal || isDelayed != (got == http.StatusUnauthorized) {
				b.Errorf("%s: the status %d, want %d; counted as a wrong key: %t", name, got, tc.refusal, isDelayed)
			}
		}
		b.joe.isCutOff.Store(true)
		if got := b.joe.refusal(link.PathSupervisor, ownSecret); got != http.StatusServiceUnavailable {
			b.Errorf("a node without contact: the status %d", got)
		}
	})
}

func TestCopysKeyHoldsOnlyAtItsNodeAndUntilItsEnd(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		want := func(n *node, key string, refusal int) {
			b.Helper()
			for _, path := range pathsOfACopy {
				if got := n.refusal(path, key); got != refusal {
					b.Errorf("%s: the status %d, want %d", path, got, refusal)
				}
			}
		}
		want(b.joe, p.key, 0)
		want(b.mike, p.key, http.StatusUnauthorized)
		want(b.joe, ownSecret, http.StatusUnauthorized)
		want(b.joe, b.addKey("run", protocol.SupervisorRights), http.StatusUnauthorized)
		p.crash("")
		want(b.joe, p.key, http.StatusUnauthorized)
		if client, isKnown := b.joe.keys.Lookup(p.key); isKnown {
			b.Errorf("the proxy still takes the key, as %+v", client)
		}
	})
}

func TestLinkWithoutAHelloEnds(t *testing.T) {
	withSession(t, func(b *bed) {
		keys := map[string]string{link.PathSupervisor: ownSecret}
		p := b.joe.supervise(rules{}).serve()
		for _, path := range pathsOfACopy {
			keys[path] = p.key
		}
		for path, key := range keys {
			silent, err := b.joe.dial(path, key)
			b.check(err)
			expectNothing(b, 9*time.Second, silent.messages)
			silent.expectEnd()
			other := b.joe.hello(rules{})
			other.Op = link.OpBeat
			b.joe.open(path, key, other).expectEnd()
		}
		b.joe.open(link.PathSupervisor, ownSecret, plainHello).expectEnd() // it lacks the settings
		p.beginMessage()
	})
}

func TestRemoteSupervisorThatFallsSilentLosesItsCopy(t *testing.T) {
	withSession(t, func(b *bed) {
		s := b.joe.superviseWith(b.addKey("run", protocol.SupervisorRights), rules{})
		p := s.serve()
		next := b.mike.supervise(rules{})
		for range 5 {
			s.send(link.Message{Op: link.OpBeat})
			expectNothing(b, 2900*time.Millisecond, s.messages)
		}
		s.expectEnd()
		b.awaitState(p.id, fsm.CopyGone)
		p.addon.expectEnd()
		next.serve().beginMessage()
		b.wantLines(&b.errorList) // it isn't the program's crash
	})
}

func TestOwnSupervisorMayBeSilent(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		expectNothing(b, time.Minute, p.supervisor.messages)
		p.beginMessage()
	})
}

func TestBeatsSayWhetherTheCopyMayRun(t *testing.T) {
	withSession(t, func(b *bed) {
		s := b.joe.supervise(rules{})
		for _, isCutOff := range []bool{false, true, false} {
			b.joe.isCutOff.Store(isCutOff)
			b.pass(2 * link.BeatMS * time.Millisecond)
			if s.isFresh.Load() == isCutOff {
				b.Fatalf("the node is cut off: %t, and its beat says the opposite", isCutOff)
			}
		}
	})
}

func TestUsageComesFromTheCopysOwnSupervisor(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		want := link.Usage{Processes: 2, MemoryBytes: 1 << 20}
		p.supervisor.send(link.Message{Op: link.OpBeat, Usage: map[uint64]link.Usage{p.id: want}})
		b.joe.supervise(rules{}).send(link.Message{Op: link.OpBeat, Usage: map[uint64]link.Usage{p.id: {Processes: 9}}})
		b.joe.host.NoteShardsTold(p.client(), 4)
		b.pass(time.Minute)
		if got := b.joe.host.Usage()[p.id]; got.Usage != want || got.ShardsTold != 4 || got.Age < time.Minute {
			b.Errorf("%+v", got)
		}
	})
}

func TestProcessWithoutALinkMayPostOnlyAFinding(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		for body, want := range map[string]int{
			`{"op":"finding","kind":"state_file","what":"/srv/xp.json"}`: http.StatusNoContent,
			`{"op":"ready","shards":[0]}`:                                http.StatusBadRequest,
			`{"op":"finding"`:                                            http.StatusBadRequest,
		} {
			r := httptest.NewRequest(http.MethodPost, link.PathAddon, strings.NewReader(body))
			r.Header.Set("Authorization", "Bot "+p.key)
			w := httptest.NewRecorder()
			b.joe.host.ServeAddon(w, r)
			if w.Code != want {
				b.Errorf("%s: the status %d, want %d", body, w.Code, want)
			}
		}
		b.pass(5 * time.Second)
		worker := b.worker()
		if got, _ := worker.Copy(p.id); got.Findings.StateFile != "/srv/xp.json" {
			b.Errorf("%+v", got.Findings)
		}
	})
}

// userOf returns the id that a library reads from a token.
func userOf(key string) string {
	first, _, _ := strings.Cut(key, ".")
	id, _ := base64.RawURLEncoding.DecodeString(first) // a failure gives no user's id
	return string(id)
}

func TestKeysNameTheBotsUserBeforeItsFirstSession(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		ofAnExec, _ := b.joe.host.NewExecKey(b.Context(), bot)
		for _, key := range []string{ofAnExec, b.joe.supervise(rules{}).start().key} {
			if got := userOf(key); got != botUser.String() {
				b.Errorf("the user %q", got)
			}
		}
	})
}

func TestExecsKeyHoldsOnlyAtItsNodeAndUntilItIsRevoked(t *testing.T) {
	withSession(t, func(b *bed) {
		b.discord.goOffline()
		key, revoke := b.joe.host.NewExecKey(b.Context(), bot)
		other, _ := b.joe.host.NewExecKey(b.Context(), bot)
		want := clients.Client{
			Bot: bot, Name: "exec", Rights: fsm.RightEvents | fsm.RightREST, Hash: clients.HashKey(key), IsExec: true,
		}
		if got, _ := b.joe.keys.Lookup(key); got != want || userOf(key) != botUser.String() {
			b.Errorf("%+v for the user %q, want %+v", got, userOf(key), want)
		}
		if got := b.joe.refusal(link.PathAddon, key); got != http.StatusUnauthorized {
			b.Errorf("the link of an add-on: the status %d", got)
		}
		_, holdsElsewhere := b.mike.keys.Lookup(key)
		revoke()
		_, holdsOn := b.joe.keys.Lookup(key)
		_, otherHolds := b.joe.keys.Lookup(other)
		if holdsElsewhere || holdsOn || !otherHolds {
			b.Errorf("at mike: %t; after its end: %t; another exec's: %t", holdsElsewhere, holdsOn, otherHolds)
		}
	})
}

func TestEndOfTheHostEndsItsLinksAndGoroutines(t *testing.T) {
	for name, tc := range map[string]struct {
		end  func(*node)
		want fsm.CopyState
	}{
		"Close": {func(n *node) { n.host.Close() }, fsm.CopyGone},
		"Abort": {func(n *node) { n.host.Abort() }, fsm.CopyActive},
		"Close without a leader": {func(n *node) {
			n.isCutOff.Store(true)
			n.host.Close()
		}, fsm.CopyActive},
	} {
		t.Run(name, func(t *testing.T) {
			withSession(t, func(b *bed) {
				manager, child := b.spread()
				output := b.joe.open(link.PathOutput, manager.key, plainHello)
				output.expect(link.OpWelcome)
				b.joe.callsAreLost.Store(true)
				manager.tell(child, "never arrives")

				began := time.Now()
				tc.end(b.joe)
				if got := b.stateOf(manager.id); got != tc.want || time.Since(began) > 3*time.Second {
					b.Errorf("after %v, the copy is %v, want %v", time.Since(began), got, tc.want)
				}
				for _, e := range []*farEnd{manager.supervisor.farEnd, manager.addon, manager.channel, output} {
					e.expectEnd()
				}
				b.mike.host.Abort()
				synctest.Wait()
				stacks := make([]byte, 1<<20)
				stacks = stacks[:runtime.Stack(stacks, true)]
				if strings.Contains(string(stacks), "worker/controller.(") {
					b.Errorf("goroutines are left:\n%s", stacks)
				}
			})
		})
	}
}
