package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// identifyBackoff spaces out a bot's session starts while they fail. In an outage Discord rejects or ignores each
// IDENTIFY, and it allows only a thousand a day for all shards together. A shard's first start never waits. The retries
// of all shards share one growing wait, until one of the bot's shards has a session. A series of short-lived sessions
// counts as failed starts too.
type identifyBackoff struct {
	lastStarts map[fsm.ShardKey]sessionStart // the last start of each shard
	sessions   map[fsm.ShardKey]uint64       // each shard's session count, without sessions that may be short-lived
	failures   int                           // failed starts since a count in sessions last changed
	retryAt    Time                          // earliest time of the next retry

	budgetExhausted bool // only the reserve of session starts is left
	budgetResetAt   Time // when Discord renews the budget, as far as known
}

// flappingStarts is how many starts without a lasting session it takes until each further one counts
// as failed.
const flappingStarts = 3

// sessionStart is a shard's state at its last IDENTIFY. If the shard's epoch and count of sessions are still the same,
// that attempt has failed. An operator's order or a move begins another epoch, and so the next start counts as a first
// one again.
type sessionStart struct {
	epoch, sessions uint64
	at              Time
	// starts counts the starts since the shard last kept a session for Timing.Pause. A retry after a start that
	// brought no session doesn't count.
	starts int
}

func (l *Leader) backoff(bot string) *identifyBackoff {
	p := l.backoffs[bot]
	if p == nil {
		p = &identifyBackoff{lastStarts: make(map[fsm.ShardKey]sessionStart), sessions: make(map[fsm.ShardKey]uint64)}
		l.backoffs[bot] = p
	}
	return p
}

// SetBudgetReset records when Discord renews a bot's budget of session starts.
func (l *Leader) SetBudgetReset(bot string, at Time) { l.backoff(bot).budgetResetAt = at }

// updateBackoff resets the backoff once one of the bot's shards has a new session. If that shard's recent sessions were
// short-lived, the new one must first last for Timing.Pause.
func (l *Leader) updateBackoff(now Time, b *fsm.Bot) {
	p := l.backoff(b.Name)
	for sh := range b.EachShard() {
		t := p.lastStarts[sh.Key]
		if t.starts > 0 && sh.SID != "" && now >= t.at+l.Timing.Pause {
			t.starts = 0
			p.lastStarts[sh.Key] = t
		}
		if t.starts < flappingStarts && p.sessions[sh.Key] != sh.Sessions {
			p.sessions[sh.Key] = sh.Sessions
			p.failures = 0
			p.retryAt = 0
		}
	}
}

// recordStart notes that a shard was given a permit.
func (l *Leader) recordStart(now Time, b *fsm.Bot, k fsm.ShardKey) {
	sh, ok := b.Shard(k)
	if !ok || sh.SID != "" {
		return // the shard has its session already
	}
	p := l.backoff(b.Name)
	last := p.lastStarts[k]
	t := sessionStart{epoch: sh.Epoch, sessions: sh.Sessions, at: now, starts: last.starts}
	if last.starts == 0 || last.sessions != sh.Sessions {
		t.starts++
	}
	lastStartFailed := last.epoch == sh.Epoch && last.sessions == sh.Sessions
	if t.starts >= flappingStarts || lastStartFailed {
		p.failures++
		p.retryAt = now + min(l.Timing.Identify<<min(p.failures, 20), l.Timing.Pause)
	}
	p.lastStarts[k] = t
}

// appliesTo reports whether a shard's next start is subject to the backoff.
func (p *identifyBackoff) appliesTo(k fsm.ShardKey, epoch uint64) bool {
	t := p.lastStarts[k]
	if t.epoch != epoch {
		return false // the first start of an epoch never waits
	}
	lastStartFailed := t.sessions == p.sessions[k]
	return t.starts >= flappingStarts || lastStartFailed
}

// mayStart reports whether the backoff lets a shard start a session now.
func (p *identifyBackoff) mayStart(now Time, sh *fsm.Shard) bool {
	return now >= p.retryAt || !p.appliesTo(sh.Key, sh.Epoch)
}

// NextStart returns the least time that a shard must wait for a permit because of the backoff or a spent budget. It
// ignores the few seconds between two permits of a key.
func (l *Leader) NextStart(now Time, bot string, k fsm.ShardKey, epoch uint64) time.Duration {
	p := l.backoff(bot)
	until := Time(0)
	if p.budgetExhausted {
		until = p.budgetResetAt
	}
	if p.appliesTo(k, epoch) {
		until = max(until, p.retryAt)
	}
	return max(until-now, 0)
}
