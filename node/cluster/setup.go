package cluster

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
	"github.com/botnode/botnode/internal/base/pause"
)

// setUpTimeout bounds one attempt to set the cluster up.
const setUpTimeout = 10 * time.Second

// SetUp brings the cluster in line with the leader's program: it records the cluster's id, creates
// missing bots, and sets which events their journals keep.
func (l *Leader) SetUp(ctx context.Context, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	if err := l.writeFirstEntry(ctx); err != nil {
		l.o.Log.Warn("failed to commit the cluster id; retrying", zap.String("code", "no_quorum"), zap.Error(err))
		return false
	}
	if err := l.raiseOldRules(ctx); err != nil {
		l.o.Log.Debug("the data format can't be raised yet; retrying", zap.Error(err))
		return false
	}
	l.raiseRules(ctx)
	if err := l.o.Keys.Establish(ctx); err != nil {
		l.o.Log.Warn("failed to commit the cluster's CA certificate; retrying",
			zap.String("code", "no_quorum"), zap.Error(err))
		return false
	}
	for _, b := range l.o.Seeds {
		if err := l.setUpBot(ctx, &b); err != nil {
			l.o.Log.Warn("failed to set up the bot; retrying",
				zap.String("bot", b.Name), zap.String("code", "no_quorum"), zap.Error(err))
			return false
		}
	}
	l.o.Log.Debug("the leader has set up the cluster", zap.Uint64("term", term))
	return true
}

// writeFirstEntry writes the first entry of a new cluster's log: its id, and the newest rules that its
// bootstrap node knows and doesn't hold back. No other node exists yet that might not know them.
func (l *Leader) writeFirstEntry(ctx context.Context) error {
	var first []byte
	l.o.State.View(func(s *fsm.State) {
		if s.ClusterID != "" {
			return
		}
		batch := [][]byte{fsm.Encode(s.Generation, &fsm.Init{ClusterID: l.o.ClusterID.Get()})}
		// With more servers, an older version may have bootstrapped the cluster and admitted nodes that lack these
		// rules.
		if len(l.o.Raft.Servers()) < 2 {
			batch = append(batch, fsm.Encode(s.Generation, &fsm.Rules{N: l.RulesLimit()}))
		}
		if l.o.HoldBots {
			batch = append(batch, fsm.Encode(s.Generation, &fsm.HoldBots{Why: "the cluster was made with --hold-bots"}))
		}
		first = fsm.EncodeBatch(batch)
	})
	if first == nil {
		return nil
	}
	_, _, err := l.o.Raft.Propose(first).Wait(ctx)
	return err
}

// initialized reports whether the state has all that a bootstrap node writes and other nodes rely on: the
// cluster's id, its rules, and the certificate authority.
func (l *Leader) initialized() (ok bool) {
	l.o.State.View(func(s *fsm.State) { ok = s.ClusterID != "" && s.Rules >= fsm.OldestRules })
	if ok && l.o.Keys.Enabled() {
		_, pending := l.o.Keys.Founding()
		ok = !pending
	}
	return ok
}

// botsExist reports whether SetUp has created the bots of this node's program.
func (l *Leader) botsExist() (ok bool) {
	l.o.State.View(func(s *fsm.State) {
		missing := func(b BotSeed) bool { return s.Bot(b.Name) == nil && !s.Removed(b.Name) }
		ok = !slices.ContainsFunc(l.o.Seeds, missing)
	})
	return ok
}

// setUpBot creates a bot from its seed, unless the bot exists or was removed, and sets which events its journal keeps.
func (l *Leader) setUpBot(ctx context.Context, b *BotSeed) error {
	var current *fsm.Config
	removed := false
	l.o.State.View(func(s *fsm.State) {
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
		seed, err := json.Marshal(b.Config)
		if err != nil {
			return err
		}
		if _, err := l.o.State.Propose(ctx, &fsm.Configure{Bot: b.Name, Config: seed}); err != nil {
			return err
		}
	} else {
		l.logConfigDiff(b, current)
	}
	return l.setInterests(ctx, b)
}

// setInterests makes the journal keep the events that the bot's replicated configuration names. While the bot has no
// such configuration, those of its seed count.
func (l *Leader) setInterests(ctx context.Context, b *BotSeed) error {
	var have []fsm.Interest
	want := interestsOf(b.Config.Journal)
	cmd := &fsm.Interests{Bot: b.Name}
	l.o.State.View(func(s *fsm.State) {
		if bot := s.Bot(b.Name); bot != nil {
			have = bot.InterestList()
			cmd.Rev = bot.InterestsRev
			want = interestsOf(bot.Config.Journal)
		}
	})
	if reflect.DeepEqual(want, have) {
		return nil
	}
	cmd.List = want
	res, err := l.o.State.Propose(ctx, cmd)
	if err == nil && res.Code != fsm.OK {
		return fmt.Errorf("failed to update the list of event types to store: %s", res.Msg) // a concurrent change won
	}
	return err
}

// interestsOf lists the events that the journal keeps for its readers: the configured types, or by default all but two
// that are frequent and seldom wanted. Which events the handlers want isn't listed here: each node's program says that.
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

// interestsCheck is how often a leader polls the configurations for changes.
const interestsCheck = 200 * time.Millisecond

// followInterests updates which events the journal keeps when a bot's configuration changes.
func (l *Leader) followInterests(ctx context.Context) {
	done := make(map[string]uint64) // revision of the configuration, by bot
	pause.Every(ctx, interestsCheck, func(time.Time) {
		for i := range l.o.Seeds {
			b := &l.o.Seeds[i]
			rev := uint64(0)
			_, _ = l.o.State.Bot(b.Name, func(have *fsm.Bot) { rev = have.ConfigRev }) // 0 until the bot exists
			if rev == 0 || rev == done[b.Name] {
				continue
			}
			once, cancel := context.WithTimeout(ctx, 5*time.Second)
			err := l.setInterests(once, b)
			cancel()
			if err != nil {
				l.o.Log.Debug("failed to update the list of event types to store; retrying",
					zap.String("bot", b.Name), zap.Error(err))
				continue
			}
			done[b.Name] = rev
		}
	})
}
