//go:build unix

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/test/tally"
)

// said is a message that a simulated user has written. n is its number, and delivered says whether Discord has sent it
// to a session.
type said struct {
	n         int
	guild     string
	shard     int
	at        time.Time
	delivered bool
}

// books are the test's own record of the messages that users have written. They also work out which of these messages
// the bot may have missed without being at fault.
type books struct {
	r      *run
	guilds [][]sim.ID // by shard
	// the shard of each channel
	of map[sim.ID]int

	mu   sync.Mutex // guards what follows
	said []said
	ends []ended // when Discord ended a session with a close code
}

func newBooks(r *run) *books {
	b := &books{r: r, guilds: make([][]sim.ID, r.o.shards), of: map[sim.ID]int{}}
	for _, g := range r.cluster.Sim.GuildIDs() {
		shard := int(uint64(g) >> 22 % uint64(r.o.shards))
		b.guilds[shard] = append(b.guilds[shard], g)
		for _, ch := range r.cluster.Sim.TextChannels(g) {
			b.of[ch] = shard
		}
	}
	return b
}

// write has users write at an even rate, to one shard after the other, until the
// faults are over.
func (b *books) write(ctx context.Context) {
	rng := rand.New(rand.NewPCG(b.r.o.seed, 3))
	tick := time.NewTicker(time.Second / time.Duration(b.r.o.rate))
	defer tick.Stop()
	for n := 1; ; {
		select {
		case <-tick.C:
		case <-b.r.done:
			return
		case <-ctx.Done():
			return
		}
		if b.r.isIdle() {
			continue
		}
		m := said{n: n, shard: n % len(b.guilds), at: time.Now()}
		g := b.guilds[m.shard][rng.IntN(len(b.guilds[m.shard]))]
		channels := b.r.cluster.Sim.TextChannels(g)
		m.guild = g.String()
		text := tally.New().Add(n, m.guild, false)
		if !b.r.o.soak { // the store of a soak run must not grow
			text += " mark"
		}
		if b.r.o.isOrder(n) {
			text += " order"
		}
		if b.r.o.wantsTickets(n) {
			text += " ticket"
		}
		if b.r.o.isPaidAtMostOnce(n) {
			text += " once"
		}
		s, err := b.r.cluster.Sim.Say(sim.Say{Guild: g, Channel: channels[rng.IntN(len(channels))], Content: text})
		if err != nil {
			b.r.violate("the simulator: %v", err)
			return
		}
		m.delivered = s.Delivered > 0
		b.mu.Lock()
		b.said = append(b.said, m)
		b.mu.Unlock()
		n++
	}
}

// end notes that Discord is about to end the session of a shard, with a close code after which no RESUME is possible.
// The session's events that aren't committed by then are lost.
func (b *books) end(shard int) {
	at := ended{shard: shard, at: time.Now()}
	for _, s := range b.r.cluster.Sim.LiveSessions() {
		if int(s.Shard[0]) == shard {
			at.session = s.ID
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ends = append(b.ends, at)
}

// ended is the end of a session by a close code.
type ended struct {
	shard   int
	session string // "" if there was none
	at      time.Time
}

// counted returns N if a post is the bot's visible answer "count N" to message N.
func counted(p sim.Posted) (int, bool) {
	text, ok := strings.CutPrefix(p.Content, "count ")
	n, err := strconv.Atoi(text)
	return n, ok && err == nil && !p.Deduped
}

// withheld is a span of time in which the messages of a shard may never reach the bot, for example because Discord has
// ended their session before it delivered them.
type withheld struct {
	shard    int
	from, to time.Time
}

// withheldBy returns all spans in which messages may have been lost: because a RESUME was refused, a session was ended
// by a close code or was orphaned, or a backup was restored without its sessions. A lost session takes with it the
// events after its committed sequence number, and the messages that are written until the next session begins.
func (b *books) withheldBy(l *sim.Ledger) (out []withheld) {
	sessions := map[string]sim.SessionRecord{}
	for _, s := range l.Sessions() {
		sessions[s.ID] = s
	}
	ids := l.Identifies()
	for _, r := range l.Resumes() {
		if r.Result == "ok" {
			continue
		}
		of := sessions[r.Session] // the record of a RESUME of an expired session names no shard
		shard := int(of.Shard[0])
		out = append(out, withheld{shard, follows(of, r.Seq, r.At), nextSession(ids, shard, r.At)})
	}
	for _, e := range b.endings() {
		from := follows(sessions[e.session], b.r.seen.committed(e.session), e.at)
		out = append(out, withheld{e.shard, from, nextSession(ids, e.shard, e.at)})
	}
	for _, o := range b.orphans(l) {
		// An orphan still takes the messages of a guild that its successor hasn't got yet, so they seem delivered.
		to := cmp.Or(sessions[o.successor].Loaded, o.replaced)
		out = append(out, withheld{shard: o.shard, from: o.lostFrom, to: to})
	}
	for _, x := range b.r.restorations() {
		for shard := range b.guilds {
			if !x.keep {
				out = append(out, b.afterBackup(x, shard))
			}
		}
	}
	return out
}

// has reports whether the message was written to the span's shard during the span.
func (w withheld) has(m said) bool {
	return w.shard == m.shard && !m.at.Before(w.from) && !m.at.After(w.to)
}

// afterBackup returns the span in which a shard's messages may be missing from a restored state. Events are committed
// in order. So the backup has all messages up to the newest that was answered before the backup, unless an earlier
// restore had taken that message back.
func (b *books) afterBackup(x *restoration, shard int) withheld {
	restores := b.r.restorations()
	inBackup := func(answered time.Time) bool {
		return answered.Before(x.saved.from) && !slices.ContainsFunc(restores, func(y *restoration) bool {
			return !answered.Before(y.saved.from) && !answered.After(y.restored.to)
		})
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	w := withheld{shard: shard, to: x.restored.to}
	for _, p := range b.r.cluster.Sim.Ledger().Posted() {
		if n, ok := counted(p); ok && b.of[p.Channel] == shard && inBackup(p.At) && n <= len(b.said) {
			if at := b.said[n-1].at; at.After(w.from) {
				w.from = at.Add(1)
			}
		}
	}
	return w
}

// saying is how long a message may take from the moment at which its user writes it until it is in the session's
// stream.
const saying = 50 * time.Millisecond

// follows returns the earliest time at which a user may have written the message that follows the sequence number seq
// in a session. The result is never later than end.
func follows(s sim.SessionRecord, seq int64, end time.Time) time.Time {
	if i := slices.IndexFunc(s.Made, func(e sim.Made) bool { return e.S > seq }); i >= 0 && s.Made[i].At.Before(end) {
		end = s.Made[i].At
	}
	return end.Add(-saying)
}

// nextSession returns when the first session of a shard after the given time began, or the present if none did.
func nextSession(ids []sim.Identify, shard int, after time.Time) time.Time {
	for _, id := range ids {
		if id.Result == "ok" && int(id.Shard[0]) == shard && id.At.After(after) {
			return id.At
		}
	}
	return time.Now()
}

func (b *books) endings() []ended {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.ends)
}

// orphan is a session that the cluster has forgotten: Discord neither ended it nor refused a RESUME of it, and yet
// another session began in its place. That happens if the node that began the session ended, or lost the shard, before
// the READY was committed. The events of an orphan are lost, and count as a gap.
type orphan struct {
	sid, successor  string
	shard           int
	begun, replaced time.Time
	// dropped says that a restore made the cluster forget the session. Then only the events that the backup lacks are
	// lost.
	dropped  bool
	lostFrom time.Time
}

func (b *books) orphans(l *sim.Ledger) (out []orphan) {
	ends := b.endings()
	refused := map[string]bool{}
	for _, r := range l.Resumes() {
		if r.Result != "ok" {
			refused[r.Session] = true
		}
	}
	newest := map[int]sim.Identify{}
	for _, id := range l.Identifies() {
		if id.Result != "ok" {
			continue
		}
		shard := int(id.Shard[0])
		before, ok := newest[shard]
		over := slices.ContainsFunc(ends, func(e ended) bool {
			return e.shard == shard && e.at.After(before.At) && e.at.Before(id.At)
		})
		if ok && !over && !refused[before.Session] {
			out = append(out, b.orphan(before, id))
		}
		newest[shard] = id
	}
	return out
}

func (b *books) orphan(old, next sim.Identify) orphan {
	o := orphan{
		sid: old.Session, successor: next.Session, shard: int(old.Shard[0]),
		begun: old.At, replaced: next.At, lostFrom: old.At,
	}
	for _, x := range b.r.restorations() {
		if o.begun.Before(x.restored.to) && o.replaced.After(x.restored.from) && !o.dropped {
			from := b.afterBackup(x, o.shard).from
			o.dropped = !x.keep || from.Before(o.begun)
			if o.dropped && from.After(o.begun) {
				o.lostFrom = from
			}
		}
	}
	return o
}

// markPrefix begins the key that the bot writes for each message that it counts.
const markPrefix = "mark/"

// fate says what effect a message must have had. If it counts, the bot must have handled it. A message that neither
// counts nor is undone was withheld by Discord.
type fate struct {
	said
	counts bool
	undone bool // a restore has taken it back, perhaps after its answer
}

// fates decides the fate of each message. A message counts unless it may have been lost, because its shard had no
// session, or the session ended before it delivered the message. Such a message still counts if it was answered. But if
// a restore may have undone it, it counts only if the store has its mark.
func (b *books) fates(ctx context.Context) (fates []fate, err error) {
	answered := map[int]bool{}
	for _, p := range b.r.cluster.Sim.Ledger().Posted() {
		if n, ok := counted(p); ok {
			answered[n] = true
		}
	}
	var restored []withheld
	for _, x := range b.r.restorations() {
		for shard := range b.guilds {
			restored = append(restored, b.afterBackup(x, shard))
		}
	}
	var marks []api.KVItem
	if len(restored) > 0 {
		marks, err = b.r.cluster.nodes[0].client.KVList(ctx, markPrefix)
	}
	gone := b.withheldBy(b.r.cluster.Sim.Ledger())
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range b.said {
		in := func(w withheld) bool { return w.has(m) }
		mark := markPrefix + strconv.Itoa(m.n)
		lost := !m.delivered || slices.ContainsFunc(gone, in)
		undoable := slices.ContainsFunc(restored, in)
		isMarked := slices.ContainsFunc(marks, func(it api.KVItem) bool { return it.Key == mark })
		undone := lost && undoable && !isMarked
		excused := lost && !undoable && !answered[m.n]
		fates = append(fates, fate{said: m, counts: !undone && !excused, undone: undone})
	}
	return fates, err
}

// wanted returns what the store and Discord must show for the messages. It also returns how many of them Discord has
// withheld, and how many restores have undone.
func wanted(fates []fate) (want *tally.Want, withheld, undone int) {
	want = tally.New()
	for _, m := range fates {
		switch {
		case m.counts:
			want.Add(m.n, m.guild, false)
		case m.undone:
			undone++
			want.Undone(m.n)
		default:
			withheld++
		}
	}
	return want, withheld, undone
}

// promptly is how soon a message is answered while all is well, even behind an order in its channel.
const promptly = 1500 * time.Millisecond

// answeredPromptly reports whether a shard had messages in a span of time, and each was answered promptly.
func (b *books) answeredPromptly(shard int, s span) (prompt bool) {
	shown := b.r.posts()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range b.said {
		if m.shard != shard || m.at.Before(s.from) || m.at.After(s.to) {
			continue
		}
		if !shown.before("count", m.n, m.at.Add(promptly)) {
			return false
		}
		prompt = true
	}
	return prompt
}

var errMissing = errors.New("answers are missing")

// allAnswered returns nil if every message that must be answered has its answers.
func (b *books) allAnswered(ctx context.Context) error {
	fates, err := b.fates(ctx)
	want, _, _ := wanted(fates)
	maps.DeleteFunc(want.Answers, func(_ string, must bool) bool { return !must })
	for _, p := range b.r.cluster.Sim.Ledger().Posted() {
		delete(want.Answers, p.Content)
	}
	if n := len(want.Answers); n > 0 {
		return fmt.Errorf("%w: %d", errMissing, n)
	}
	return err
}

// silence returns the longest pause between two answers on the same shard, among the pauses that overlap the span
// from..to. A pause that had already lasted a second when the span began has another cause, and is left out.
func (b *books) silence(posted []sim.Posted, from, to time.Time) (worst time.Duration) {
	last := map[int]time.Time{}
	for _, p := range posted {
		if _, ok := counted(p); !ok {
			continue
		}
		shard := b.of[p.Channel]
		before, ok := last[shard]
		if ok && p.At.After(from) && before.Before(to) && before.After(from.Add(-time.Second)) {
			worst = max(worst, p.At.Sub(before))
		}
		last[shard] = p.At
	}
	return worst
}
