package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// scan is the progress of an erasure (Erase) or an expiry (ExpireEvents) through one bot's state. Each Sweep command
// advances the scan by a bounded step, so that the scan doesn't hold up other commands.
type scan struct {
	n uint64 // the erasure's number; 0 for an expiry
	Subject
	before int64

	stage   uint8     // an index of scanStages
	message cache.Ref // the next cached message
	pos     uint64    // the next entry or dead letter
	end     uint64    // the last entry to look at; without it, a busy bot's scan would never end
	key     string    // the next answer or key
}

// scanStages are the stages of a scan, in order. A call does a part of the stage's work, and reports whether more is
// left. Cached messages come first, because a new entry may copy a cached message.
var scanStages = [...]func(*scanStep) (more bool){
	(*scanStep).messages, (*scanStep).events, (*scanStep).letters, (*scanStep).answers, (*scanStep).errors,
	(*scanStep).members,
}

// scanBytes is how many bytes one step looks at. A step looks at one object at least, however large that is.
const scanBytes = 1 << 20

// erasedError replaces an error that may quote what is erased.
const erasedError = "(the error was erased)"

// scanStep is one step of a scan.
type scanStep struct {
	*scan
	match          matcher
	b              *Bot
	counts         *Erasure
	knowsSteps     bool // the rules in force know the results of handlers' steps
	objects, bytes int  // what the step may still look at
}

// stepScan advances the bot's first scan by up to most objects.
func (b *Bot) stepScan(s *State, most int) {
	sc := &b.scans[0]
	names := sc.User != 0 && s.hasRules(RulesEraseNames)
	step := scanStep{
		scan: sc, match: matcher{sc.Subject, sc.before, b.cache, names}, b: b, counts: s.erasure(sc.n),
		objects: most, bytes: scanBytes, knowsSteps: s.hasRules(rulesSlowWork),
	}
	for ; int(sc.stage) < len(scanStages); sc.stage++ {
		if scanStages[sc.stage](&step) {
			return
		}
		sc.pos = 0
		sc.key = ""
	}
	b.errors.erase(sc)
	b.scans = slices.Delete(b.scans, 0, 1)
	b.ScansEnded++
}

// take counts an object of a size, and reports whether the step has room for it.
func (x *scanStep) take(size int) bool {
	if x.objects <= 0 || x.bytes <= 0 {
		return false
	}
	x.objects--
	x.bytes -= size
	return true
}

// nextObjects returns as many values of a tree as the step has room for, beginning at the key *at. If more is true, *at
// is afterwards the first key that the step had no room for.
func nextObjects[K uint64 | string, V any](x *scanStep, t tree[K, V], at *K, size func(V) int) (vs []V, more bool) {
	t.Ascend(*at, func(k K, v V) bool {
		*at = k
		more = !x.take(size(v))
		if !more {
			vs = append(vs, v)
		}
		return !more
	})
	return vs, more
}

// messages drops the cached messages that are to be erased, and removes the erased user from the other messages.
func (x *scanStep) messages() (more bool) {
	x.message, more = x.b.cache.EditMessages(x.message, x.objects, func(message []byte) []byte {
		x.take(len(message))
		if x.match.sentDirectly(message) {
			return nil
		}
		edited := message
		if x.match.matchesMessage(message) {
			edited = nil
		} else if x.User != 0 {
			edited = x.match.blankMessages(message, 0)
		}
		if !bytes.Equal(edited, message) {
			x.counts.Messages++
		}
		return edited
	})
	x.end = x.b.LastPos
	return more
}

// events erases the journal's retained entries, except for those that a consumer still needs. An expired entry is
// dropped if it is the journal's first. Any other entry keeps its position, and loses only the data.
func (x *scanStep) events() bool {
	j := &x.b.journal
	entries, more := nextObjects(x, j.retained, &x.pos, func(e *Entry) int { return int(e.Weight()) })
	for _, e := range entries {
		if x.b.consumersNeed(e) {
			continue
		}
		if e.At < x.before && e.Pos == j.RetainedFirst() && !x.b.consumers.replays(e.Pos) {
			j.retained.PopMin()
			j.bytes -= e.Weight()
			continue
		}
		erased := x.match.erase(e)
		if erased != nil {
			x.counts.Events++
		}
		if next := cmp.Or(x.match.withoutSent(e), erased); next != nil {
			j.retained.Set(e.Pos, next)
			j.bytes += next.Weight() - e.Weight()
		}
	}
	return more && x.pos <= x.end
}

// replays reports whether the entry at a position may be applied to a checkpoint.
func (cs *consumers) replays(pos uint64) bool {
	return len(cs.checkpoints) > 0 && pos > cs.checkpoints[0].pos
}

// consumersNeed reports whether a consumer has yet to finish an entry, or needs it for the guilds that a new copy is
// shown.
func (b *Bot) consumersNeed(e *Entry) bool {
	changesGuilds := !strings.HasPrefix(e.Type, "MESSAGE_") && e.Type != discord.EventInteractionCreate
	if !b.replays(e.Pos) {
		return false
	}
	return changesGuilds || b.NeedsRun(e.Pos)
}

// letters drops the subject's dead letters, since a blanked letter couldn't be retried. Letters that only quote the
// subject lose the quote.
func (x *scanStep) letters() bool {
	j := &x.b.journal
	letters, more := nextObjects(x, j.dead, &x.pos, func(d *DeadLetter) int { return int(d.Memory()) })
	for _, d := range letters {
		if x.match.matchesEntry(d.Entry) {
			j.removeDeadLetter(d)
			x.b.releaseAnswers(d.Entry.Pos)
			x.counts.DeadLetters++
		} else if next := x.match.erase(d.Entry); next != nil {
			j.removeDeadLetter(d)
			j.putDeadLetter(&DeadLetter{Entry: next, Err: d.erasedErr()})
			x.dropSteps(d.Entry.Pos)
			x.counts.DeadLetters++
		}
	}
	return more
}

// dropSteps removes the results of a dead letter's steps. The form of such a result is unknown, so it can't be erased
// in part.
func (x *scanStep) dropSteps(pos uint64) {
	for name := range x.b.answers.byEvent[pos] {
		if a, _ := x.b.answers.byName.Get(name); x.knowsSteps && a.Status == StatusStep {
			x.b.answers.drop(name)
		}
	}
}

// isNamedIn reports whether a text has the subject's id.
func (m *matcher) isNamedIn(text []byte) bool {
	return bytes.Contains(text, []byte(max(m.User, m.Guild).String()))
}

// erasedErr returns a replacement for the letter's error. The replacement has none of the error's text, but leaves the
// result of DeadLetter.Refused unchanged.
func (d *DeadLetter) erasedErr() string {
	if !d.Refused() {
		return erasedError
	}
	return strings.Join(slices.Repeat([]string{RefusedMark + erasedError}, len(d.Entry.Handlers)), "; ")
}

// answers erases the remembered answers. An answer that quotes the subject loses the quote but stays, so that its
// request still isn't sent twice.
func (x *scanStep) answers() bool {
	all := &x.b.answers
	list, more := nextObjects(x, all.byName, &x.key, func(a storedAnswer) int { return len(a.Body) })
	for _, a := range list {
		if x.n == 0 {
			if a.pos == 0 && a.expires-AnswerLife < x.before {
				all.drop(a.Name)
			}
		} else if x.knowsSteps && a.Status == StatusStep {
			if _, dead := x.b.journal.dead.Get(a.pos); dead && x.match.isNamedIn(a.Body) {
				x.dropSteps(a.pos)
			}
		} else if a.pos == 0 && x.match.sentDirectly(a.Body) {
			// An answer with a position belongs to another user's unfinished event, and isn't emptied.
			a.Body = emptyMessage(a.Body)
			all.put(a)
		} else if body := x.match.blankMessages(a.Body, 0); !bytes.Equal(body, a.Body) {
			a.Body = body
			all.put(a)
		}
	}
	return more
}

// errors removes the workers' last errors, and the errors, stacks and ids in the cluster's timeline. All of them are
// removed, because there is no way to tell whom an error quotes.
func (x *scanStep) errors() (more bool) {
	if x.n == 0 {
		return false // the timeline's keys expire
	}
	for _, c := range x.b.consumers.byName {
		if c.Why != "" {
			c.Why = erasedError
		}
	}
	for _, r := range x.b.Releases.all {
		x.b.Releases.explainFailure(r.Number, erasedError)
	}
	var keys []string
	for key, item := range x.b.KVScan(TimelinePrefix, x.key) {
		x.key = key
		more = !x.take(len(item.Value))
		if more {
			break
		}
		keys = append(keys, key)
	}
	for _, key := range keys {
		item, _ := x.b.KVGet(key)
		item.Value = jsonscan.Merge(nil, nil, item.Value, func(field []byte) bool {
			return slices.Contains([]string{"error", "stack", "guild_id", "channel_id", "user_id"}, string(field))
		})
		x.b.kv.drop(key)
		x.b.kv.put(key, item)
	}
	return more
}
