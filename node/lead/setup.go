package lead

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// setUpTime bounds one attempt to set the cluster up.
const setUpTime = 10 * time.Second

// SetUp brings the cluster in line with the leader's program: it records the cluster's id, creates
// missing bots, and sets which events their journals keep.
func (l *Leader) SetUp(ctx context.Context, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, setUpTime)
	defer cancel()
	if err := l.writeFirst(ctx); err != nil {
		l.Log.Warn("cluster id not recorded; trying again", zap.String("code", "no_quorum"), zap.Error(err))
		return false
	}
	l.raiseRules(ctx)
	if err := l.Keys.Establish(ctx); err != nil {
		l.Log.Warn("the cluster's authority is not recorded; trying again", zap.String("code", "no_quorum"), zap.Error(err))
		return false
	}
	for _, b := range l.Bots {
		if err := l.establishBot(ctx, &b); err != nil {
			l.Log.Warn("bot not set up; trying again", zap.String("bot", b.Name), zap.String("code", "no_quorum"), zap.Error(err))
			return false
		}
	}
	l.Log.Debug("established", zap.Uint64("term", term))
	return true
}

// writeFirst writes the first entry of a new cluster's log: its id, and the newest rules that its
// founder knows and doesn't hold back. No other node exists yet that might not know them.
func (l *Leader) writeFirst(ctx context.Context) error {
	var first []byte
	l.State.View(func(s *fsm.State) {
		if s.ClusterID != "" {
			return
		}
		batch := [][]byte{fsm.Encode(s.Generation, &fsm.Init{ClusterID: l.ClusterID()})}
		if len(l.Raft.Servers()) < 2 { // an older version may have founded the cluster and admitted others
			batch = append(batch, fsm.Encode(s.Generation, &fsm.Rules{N: l.RulesLimit()}))
		}
		if l.HoldBots {
			batch = append(batch, fsm.Encode(s.Generation, &fsm.HoldBots{Why: "the cluster was made with --hold-bots"}))
		}
		first = fsm.EncodeBatch(batch)
	})
	if first == nil {
		return nil
	}
	_, _, err := l.Raft.Propose(first).Wait(ctx)
	return err
}

// Founded reports whether the state has all that a founder writes and other nodes rely on: the
// cluster's id, its rules, and the certificate authority.
func (l *Leader) Founded() (ok bool) {
	l.State.View(func(s *fsm.State) { ok = s.ClusterID != "" })
	if ok && l.Keys.Enabled() {
		_, pending := l.Keys.Founding()
		ok = !pending
	}
	return ok
}

func (l *Leader) establishBot(ctx context.Context, b *Bot) error {
	var current *fsm.Config
	removed := false
	l.State.View(func(s *fsm.State) {
		removed = s.Removed(b.Name)
		if have := s.Bot(b.Name); have != nil {
			cfg := have.Config
			current = &cfg
		}
	})
	if removed {
		return nil // only an operator adds it again
	}
	if current == nil {
		seed, err := json.Marshal(b.Seed)
		if err != nil {
			return err
		}
		if _, err := l.State.Propose(ctx, &fsm.Configure{Bot: b.Name, Config: seed}); err != nil {
			return err
		}
	} else {
		l.tellDifference(b, current)
	}
	return l.establishInterests(ctx, b)
}

// establishInterests makes the journal keep the events that the bot's replicated configuration names,
// or its seed while there is none.
func (l *Leader) establishInterests(ctx context.Context, b *Bot) error {
	var have []fsm.Interest
	want := interestsOf(b.Seed.Journal)
	cmd := &fsm.Interests{Bot: b.Name}
	l.State.View(func(s *fsm.State) {
		if bot := s.Bot(b.Name); bot != nil {
			have, cmd.Rev, want = bot.InterestList(), bot.InterestsRev, interestsOf(bot.Config.Journal)
		}
	})
	if reflect.DeepEqual(want, have) {
		return nil
	}
	cmd.List = want
	res, err := l.State.Propose(ctx, cmd)
	if err == nil && res.Code != fsm.OK {
		return fmt.Errorf("interests not recorded: %s", res.Msg) // a concurrent change won
	}
	return err
}

// interestsOf lists the events that the journal keeps for its readers: the configured types, else all
// but two that are frequent and seldom wanted. The handlers' interests are in each node's program
// instead.
func interestsOf(configured []string) []fsm.Interest {
	types := slices.Clone(configured)
	if len(types) == 0 {
		for _, t := range discord.AllEvents() {
			if t != discord.EventTypingStart && t != discord.EventPresenceUpdate {
				types = append(types, t)
			}
		}
	}
	slices.Sort(types)
	var out []fsm.Interest
	for _, t := range slices.Compact(types) {
		out = append(out, fsm.Interest{Type: t})
	}
	return out
}
