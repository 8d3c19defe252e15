package shardops

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/node/status"
)

var (
	joe    = fsm.NodeRef{ID: "joe", Inc: 1}
	mike   = fsm.NodeRef{ID: "mike", Inc: 1}
	shard0 = fsm.ShardKey{Layout: 2}
	shard1 = fsm.ShardKey{Layout: 2, Index: 1}
)

// unbounded is a node without a limit on the backlog.
type unbounded struct{ Node }

func (unbounded) BacklogBound(*fsm.State) int64 { return 0 }

// newOps has a bot with two shards, of which joe owns the first, and a reserve of 5 session starts.
func newOps(t *testing.T, then fsm.Command) *Ops {
	return New(Options{Node: unbounded{}, State: memlog.Replica(t,
		&fsm.Up{Node: joe}, &fsm.Configure{Bot: "b", Config: []byte(`{"identify_reserve":5}`)},
		&fsm.Layout{Bot: "b", Total: 2, To: 1}, &fsm.Grant{Bot: "b", Shard: shard0, To: joe}, then)})
}

func startsLeft(n int) fsm.Command {
	return &fsm.Budget{Bot: "b", Budget: fsm.IdentifyBudget{Remaining: n, Limit: 1000, MaxConcurrency: 1}}
}

// refusedFor reports whether err is a refusal with the words, or nil if there are none.
func refusedFor(err error, words string) bool {
	if words == "" {
		return err == nil
	}
	return errors.Is(err, errs.ErrRefused) && strings.Contains(err.Error(), words)
}

func TestCheckTarget(t *testing.T) {
	for name, tt := range map[string]struct {
		then fsm.Command
		to   string
		want error
	}{
		"room for both": {&fsm.Up{Node: mike, MaxShards: 2}, "mike", nil},
		"room for one":  {&fsm.Up{Node: mike, MaxShards: 1}, "mike", errNoRoom},
		"unknown":       {&fsm.Up{Node: mike}, "zoe", errNotUp},
		"draining":      {&fsm.Drain{ID: "joe", On: true}, "joe", errDraining},
		"parked":        {&fsm.Disconnect{Bot: "b", Shard: shard0, Epoch: 1}, "joe", errParked},
	} {
		req := &pinRequest{bot: "b", shards: []fsm.ShardKey{shard0, shard1}, to: tt.to}
		if err := newOps(t, tt.then).checkTarget(req); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}

func TestRenewable(t *testing.T) {
	for _, tt := range []struct {
		shard   fsm.Shard
		starts  int
		refusal string
	}{
		{fsm.Shard{Owner: joe}, 6, ""},
		{fsm.Shard{Owner: joe}, 5, "setting reserves 5"},
		{fsm.Shard{Owner: joe}, 0, "no session starts"},
		{fsm.Shard{}, 6, "unassigned"},
		{fsm.Shard{Parked: true}, 6, "disconnected"},
	} {
		if err := newOps(t, startsLeft(tt.starts)).renewable("b", tt.shard, false); !refusedFor(err, tt.refusal) {
			t.Errorf("got %v, want %q", err, tt.refusal)
		}
	}
}

func TestReshardPlan(t *testing.T) {
	o := newOps(t, startsLeft(9))
	for _, tt := range []struct {
		req     api.ReshardRequest
		done    bool
		refusal string
	}{
		{api.ReshardRequest{To: 2}, true, ""},
		{api.ReshardRequest{To: 3}, false, "multiple"},
		{api.ReshardRequest{To: 4}, false, ""},
		{api.ReshardRequest{To: 6}, false, "only 4 are left"},
		{api.ReshardRequest{Abort: true}, false, "not resharding"},
	} {
		if _, done, err := o.reshardPlan("b", tt.req); done != tt.done || !refusedFor(err, tt.refusal) {
			t.Errorf("%+v: done %v, %v", tt.req, done, err)
		}
	}
}

func TestBotIsRemovedDuringAnOperation(t *testing.T) {
	o := newOps(t, startsLeft(100))
	o.Node = withoutReports{}
	if err := o.renewable("removed", fsm.Shard{}, false); !errors.Is(err, errs.ErrUnknownBot) {
		t.Errorf("a renewal: %v", err)
	}
	if others := o.refusedWith(t.Context(), "removed", shard0); others != nil {
		t.Errorf("other refused shards: %v", others)
	}
	if shard := o.shardNow(t.Context(), "removed", shard0); shard.Total != 0 {
		t.Errorf("the shard: %+v", shard)
	}
}

type withoutReports struct{ unbounded }

func (withoutReports) Reports(context.Context) map[string]status.Report { return nil }
