package protocol

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
)

// Discord limits a bot's IDENTIFYs in two ways. The shards are divided among identify keys, and each key may identify
// once in a few seconds. And the bot has a budget of session starts for each day. So a shard's owner asks the leader
// for a permit, the leader commits one when both limits allow it, and the owner gives it back after Discord's answer. A
// successor is a second session that a shard starts in order to replace its current one.

// keyState is what a leader has learned of one identify key in its term.
type keyState struct {
	holder fsm.PermitHolder // the holder last seen
	asks   []permitAsk
}

// permitAsk is an owner's request for a permit, which is the leader's permission to send one IDENTIFY.
type permitAsk struct {
	shard fsm.ShardKey
	epoch uint64
	ask   uint64 // the number of the request, which the permit repeats
	at    Time
}

// budgetEvery is the shortest interval between two requests for a bot's budget.
const budgetEvery = 2 * time.Second

// exhaustedEvery is how often the budget is read while it is used up, and unreadEvery while that fails.
const (
	exhaustedEvery = 20 * time.Second
	unreadEvery    = 20 * time.Second
)

// sharedEvery is how long a budget reading stays valid if other clusters share the bot.
const sharedEvery = 30 * time.Second

// sharesBudget reports whether other clusters may have shards of the bot, and so may
// use up its session starts: all have one budget at Discord.
func sharesBudget(b *fsm.Bot) bool { return IsManual(b) || strings.Contains(b.Config.Shards, "/") }

// AskedPermit records an owner's request for an identify permit.
func (l *Leader) AskedPermit(now Time, bot string, key uint32, k fsm.ShardKey, epoch, ask uint64) {
	ks := l.key(permitKey{bot, key})
	ks.asks = slices.DeleteFunc(ks.asks, func(a permitAsk) bool { return a.shard == k })
	ks.asks = append(ks.asks, permitAsk{shard: k, epoch: epoch, ask: ask, at: now})
}

// BudgetRead records that the bot's session start limit was read and committed in this term.
func (l *Leader) BudgetRead(bot string) {
	l.budgetRead[bot] = true
	delete(l.budgetUnread, bot)
}

// BudgetUnread records that Discord hasn't told the bot's session start limit. The budget in the state, which has
// counted each permit since the last reading, then takes its place.
func (l *Leader) BudgetUnread(bot string) { l.budgetUnread[bot] = true }

func (l *Leader) key(k permitKey) *keyState {
	ks := l.keys[k]
	if ks == nil {
		ks = &keyState{}
		l.keys[k] = ks
	}
	return ks
}

// planPermits paces a bot's IDENTIFYs. Each identify key has at most one permit at a time. The next permit follows
// Timing.Identify after this node saw the previous one cleared.
func (l *Leader) planPermits(now Time, s *fsm.State, b *fsm.Bot) {
	l.updateBackoff(now, b)
	if l.budgetUnread[b.Name] && now >= l.budgetAskedAt[b.Name]+unreadEvery {
		l.RequestBudget(now, b.Name)
	}
	for _, key := range b.PermitKeys() {
		holder, held := b.Permit(key)
		id := permitKey{b.Name, key}
		// The key has a new holder. Its requests up to the one that was granted are answered, and a session start is
		// counted.
		if ks := l.key(id); ks.holder != holder {
			ks.holder = holder
			ks.asks = slices.DeleteFunc(ks.asks, func(a permitAsk) bool {
				return a.shard == holder.Shard && a.ask <= holder.Ask
			})
			l.recordStart(now, b, holder.Shard)
		}
		release := fsm.ReleasePermit{Bot: b.Name, Shard: holder.Shard, Epoch: holder.Epoch, Key: key, Ask: holder.Ask}
		if held && now >= l.Permits.expiresAt(l.Timing, id) { // the holder hasn't given the permit back in time
			l.propose(now, s, fmt.Sprintf("clear %s %d %d", b.Name, key, holder.Ask), &release)
		}
		// While a shard lacks a session, a later leader needs the last holder for its backoff and its round-robin.
		if l.keyFree(now, b, key) && allHaveSessions(b) && s.Allows(new(fsm.ForgetPermit)) {
			l.propose(now, s, fmt.Sprintf("forget %s %d", b.Name, key), &fsm.ForgetPermit{ReleasePermit: release})
		}
	}
	if l.DelayIdentify != nil && l.DelayIdentify(b) {
		return
	}
	for _, key := range l.askedKeys(b.Name) {
		l.planKey(now, s, b, key, l.keys[permitKey{b.Name, key}])
	}
}

func allHaveSessions(b *fsm.Bot) bool {
	for sh := range b.EachShard() {
		if sh.SID == "" && !sh.Parked {
			return false
		}
	}
	return true
}

// roundRobinRank ranks a key's shards round-robin, starting after its last holder, so that a shard that never gets a
// session doesn't starve the others.
func roundRobinRank(k fsm.ShardKey, last fsm.PermitHolder) uint32 {
	if last.Epoch > 0 && k.Index <= last.Shard.Index {
		return k.Index + fsm.MaxShards
	}
	return k.Index
}

// permitPriority ranks shards without a session before those that only need a successor.
func permitPriority(b *fsm.Bot, k fsm.ShardKey) uint32 {
	if sh, _ := b.Shard(k); sh.SID != "" {
		return 2 * fsm.MaxShards
	}
	return 0
}

// keyFree reports whether Discord's rate limit allows a permit for a key now.
func (l *Leader) keyFree(now Time, b *fsm.Bot, key uint32) bool {
	_, held := b.Permit(key)
	return !held && now >= l.Permits.freeAt(l.Timing, b, key)
}

// askedKeys returns a bot's keys that have pending requests, sorted.
func (l *Leader) askedKeys(bot string) []uint32 {
	var keys []uint32
	for id, ks := range l.keys {
		if id.bot == bot && len(ks.asks) > 0 {
			keys = append(keys, id.key)
		}
	}
	slices.Sort(keys)
	return keys
}

// askIsObsolete reports whether a request for a permit of a key needs no answer any more.
func (l *Leader) askIsObsolete(now Time, b *fsm.Bot, key uint32, a permitAsk) bool {
	sh, ok := b.Shard(a.shard)
	if !ok || sh.Epoch != a.epoch {
		return true
	}
	needsNoSession := sh.SID != "" && b.Successor(sh.Key) == fsm.ShardKey{}
	expired := now >= a.at+l.Timing.Permit
	return needsNoSession || expired || wantedKey(b, &sh) != key
}

// planKey gives the permit of an identify key to one of the shards that have asked for it, if the backoff, the budget
// and Discord's rate limit allow that.
func (l *Leader) planKey(now Time, s *fsm.State, b *fsm.Bot, key uint32, ks *keyState) {
	if _, held := b.Permit(key); held {
		return
	}
	ks.asks = slices.DeleteFunc(ks.asks, func(a permitAsk) bool { return l.askIsObsolete(now, b, key, a) })
	// After failed session starts, a backoff keeps shards from trying again too soon.
	asks := slices.DeleteFunc(slices.Clone(ks.asks), func(a permitAsk) bool {
		sh, _ := b.Shard(a.shard)
		return !l.backoff(b.Name).mayStart(now, &sh)
	})
	if len(asks) == 0 {
		return
	}
	if sharesBudget(b) && now >= l.budgetAskedAt[b.Name]+sharedEvery {
		delete(l.budgetRead, b.Name)
	}
	if !l.withinBudget(now, b) {
		return
	}
	if !l.keyFree(now, b, key) {
		return
	}
	first := slices.MinFunc(asks, func(x, y permitAsk) int {
		return cmp.Compare(permitPriority(b, x.shard)+roundRobinRank(x.shard, ks.holder),
			permitPriority(b, y.shard)+roundRobinRank(y.shard, ks.holder))
	})
	l.propose(now, s, fmt.Sprintf("permit %s %d", b.Name, key), &fsm.Permit{
		Bot: b.Name, Shard: first.shard, Epoch: first.epoch, Key: key, Ask: first.ask,
	})
}

// RequestBudget asks for the bot's gateway information, unless it did so recently.
func (l *Leader) RequestBudget(now Time, bot string) {
	if at, ok := l.budgetAskedAt[bot]; !ok || now >= at+budgetEvery {
		l.budgetAskedAt[bot] = now
		l.out = append(l.out, ReadBudget{Bot: bot})
	}
}

// withinBudget reports whether session starts are left beyond the reserve. It requests the budget if this term hasn't
// tried to read it yet.
func (l *Leader) withinBudget(now Time, b *fsm.Bot) bool {
	if !l.budgetRead[b.Name] && !l.budgetUnread[b.Name] {
		l.RequestBudget(now, b.Name)
		return false
	}
	p := l.backoff(b.Name)
	p.budgetExhausted = b.Budget.Remaining <= b.Config.IdentifyReserve
	if !p.budgetExhausted {
		return true
	}
	// Discord renews the budget once a day, and polling is the only way to find out.
	if now >= l.budgetAskedAt[b.Name]+exhaustedEvery {
		l.RequestBudget(now, b.Name)
	}
	return false
}
