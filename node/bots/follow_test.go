package bots

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/trust"
)

// rotated is a cluster whose secret was just replaced. Its bot's token is still sealed under the old one.
type rotated struct {
	alone
	machine *fsm.Machine
	keys    *trust.Keychain
	index   atomic.Uint64
	follows atomic.Bool // another node leads
	fails   atomic.Bool // proposals are lost
}

func newRotated(t *testing.T) *rotated {
	c := &rotated{machine: fsm.NewMachine()}
	var err error
	if c.keys, err = trust.OpenKeychain(new(trust.Memory), "joe"); err != nil {
		t.Fatal(err)
	}
	if err := c.keys.Found("c", nil, time.Now()); err != nil {
		t.Fatal(err)
	}
	old, _ := c.keys.Current()
	box := trust.SealNext(old, trust.NewSecret(2))
	if err := c.keys.Learn(c.keys.Roots(), []trust.SealedSecret{{Epoch: 2, Under: 1, Box: box}}, 2, 9); err != nil {
		t.Fatal(err)
	}
	for _, cmd := range []fsm.Command{
		&fsm.Rules{N: fsm.KnownRules},
		&fsm.InitCA{Node: "joe", Authority: fsm.Authority{Epoch: 1, Cert: []byte("a")}},
		&fsm.SetBotToken{Bot: "b", Epoch: 1, Box: old.Seal(sealBotToken, "b", []byte("token"))},
		&fsm.Rotate{Rev: 1, Authority: fsm.Authority{Epoch: 2, Cert: []byte("b")}, Secret: fsm.SealedSecret{Epoch: 2, Under: 1, Box: box}},
		&fsm.ReportKeys{Node: "joe", Enrolment: 1, Holds: 2, Cert: 2},
	} {
		if res := c.apply(fsm.Encode(1, cmd)); res.Code != fsm.OK {
			t.Fatalf("%T: %+v", cmd, res)
		}
	}
	return c
}

func (c *rotated) apply(cmd []byte) fsm.Result {
	return c.machine.Apply(c.index.Add(1), fsm.EncodeBatch([][]byte{cmd})).([]fsm.Result)[0]
}

func (c *rotated) Propose(_ context.Context, cmd []byte) ([]byte, error) {
	if c.fails.Load() {
		return nil, errors.New("nobody answers")
	}
	return fsm.EncodeResult(c.apply(cmd)), nil
}

func (c *rotated) Leader() consensus.Leader {
	if c.follows.Load() {
		return consensus.Leader{ID: "mike", Known: true}
	}
	return consensus.Leader{ID: "joe", Known: true}
}

func (c *rotated) LinearizableIndex(context.Context) (uint64, error) { return c.index.Load(), nil }
func (*rotated) WaitApplied(context.Context, uint64) error           { return nil }
func (*rotated) Member() bool                                        { return true }

func (c *rotated) sealedUnder() (epoch uint64) {
	c.machine.View(func(_ uint64, s *fsm.State) { epoch = s.BotToken("b").Epoch })
	return epoch
}

// TestTokenIsResealedLater: a token doesn't stay under a retired secret because the first chance was missed.
func TestTokenIsResealedLater(t *testing.T) {
	for what, obstacle := range map[string]func(*rotated) *atomic.Bool{
		"the proposal fails":    func(c *rotated) *atomic.Bool { return &c.fails },
		"the leader dies first": func(c *rotated) *atomic.Bool { return &c.follows },
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newRotated(t)
				obstacle(c).Store(true)
				a := New(Options{
					Self: fsm.NodeRef{ID: "joe", Inc: 1}, Bots: []Spec{{Name: "b"}}, Keys: &keys.Keys{Keychain: c.keys}, Node: c, Log: zap.NewNop(),
					State: replica.New(replica.Options{Machine: c.machine, Log: c, ClusterID: func() string { return "c" }, Fresh: c.Fresh}),
				})
				ctx, cancel := context.WithCancel(t.Context())
				var wg sync.WaitGroup
				defer func() { cancel(); wg.Wait(); _ = a.Close() }()
				wg.Go(func() { a.FollowTokens(ctx) })
				for _, want := range []uint64{1, 2} {
					time.Sleep(time.Minute) // of the bubble's clock
					if got := c.sealedUnder(); got != want || a.Tokens()[0] != "token" {
						t.Errorf("sealed under epoch %d, want %d", got, want)
					}
					obstacle(c).Store(false)
				}
			})
		})
	}
}
