package controller

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/worker/protocol"
)

// This file writes botnode's own lines among a worker's output. Each is written by the node of the copy that it
// concerns. Host.mu is held in all functions.

// lineage follows the copies of a worker or of a part on all nodes, to tell how each differs from the one before it.
type lineage struct {
	last fsm.Copy        // the newest copy that was to serve; zero until the node has seen one
	seen map[uint64]bool // the ids of such copies, while the state lists them
	// beforeLast is the copy that last has replaced, and losses the count of lost copies when last began.
	beforeLast fsm.Copy
	losses     uint64
}

// noteChanges writes a line for each loss, deploy and move that has brought a copy to this node.
func (h *Host) noteChanges() {
	if h.o.Output == nil || h.protocol.Idle() {
		return
	}
	self := h.o.Backend.Self()
	for bot, lines := range h.findChanges(self) {
		h.o.Output(bot, lines...)
	}
}

func (h *Host) findChanges(self fsm.NodeRef) (lines map[string][]botlog.Line) {
	h.o.Backend.View(func(s *fsm.State) {
		for _, bot := range s.BotNames() {
			b := s.Bot(bot)
			b.WorkerConsumers(func(consumer *fsm.Consumer) {
				ref := fsm.ConsumerRef{Bot: bot, Consumer: consumer.Name}
				if h.lineages[ref] == nil {
					h.lineages[ref] = &lineage{seen: make(map[uint64]bool)}
				}
				for _, line := range h.lineages[ref].follow(b, consumer, self) {
					if lines == nil {
						lines = make(map[string][]botlog.Line)
					}
					line.Part = consumer.Shards.String()
					lines[bot] = append(lines[bot], line)
				}
			})
		}
	})
	return lines
}

// follow takes note of the worker's new copies, and returns the lines about those at the node self.
func (l *lineage) follow(b *fsm.Bot, worker *fsm.Consumer, self fsm.NodeRef) (lines []botlog.Line) {
	for i := range worker.Copies {
		next := &worker.Copies[i]
		waitsAsStandby := next.Standby && !next.Serves()
		if next.State == fsm.CopyOffered || waitsAsStandby || l.seen[next.ID] {
			continue
		}
		followsLoss := next.ID == worker.LostCopies.Successor && worker.LostCopies.IsLast
		if followsLoss && worker.LostCopies.Count == l.losses { // the last copy was to follow it too, and never served
			l.last = l.beforeLast
		}
		if next.Node == self && followsLoss {
			text := subjectOfNote(worker.Shards) + " has lost its process on " + worker.LastCrash()
			lines = append(lines, botlog.Line{Kind: api.LogStop, Release: next.Release, Text: text})
		}
		if next.Node == self && l.last.ID != 0 && next.Parent == 0 { // a child goes with its parent
			lines = append(lines, describeChange(b, subjectOfNote(worker.Shards), &l.last, next)...)
		}
		l.beforeLast = l.last
		l.last = *next
		l.losses = worker.LostCopies.Count
		l.seen[next.ID] = true
		maps.DeleteFunc(l.seen, func(id uint64, _ bool) bool {
			_, listed := worker.Copy(id)
			return !listed
		})
	}
	return lines
}

func describeChange(b *fsm.Bot, subject string, last, next *fsm.Copy) (lines []botlog.Line) {
	note := func(kind, text string) {
		lines = append(lines, botlog.Line{Kind: kind, Release: next.Release, Text: text})
	}
	if next.Release > last.Release {
		note(api.LogDeploy, "deploying "+releaseName(b, next.Release))
	} else if next.Release < last.Release {
		note(api.LogDeploy, "rolling back to "+releaseName(b, next.Release))
	}
	if next.Where != last.Where {
		note(api.LogMove, fmt.Sprintf("%s moves from %s to %s", subject, last.Where, next.Where))
	} else if next.Standby {
		note(api.LogStart, "the standby takes over")
	}
	return lines
}

// subjectOfNote names what a line is about: the bot, or the part with some shards.
func subjectOfNote(shards fsm.ShardList) string {
	if shards.IsZero() {
		return "the bot"
	}
	return "part " + shards.String()
}

func releaseName(b *fsm.Bot, number uint64) string {
	if number == 0 {
		return "the code in the node's own folder"
	}
	release, _ := b.Releases.Get(number) // a release that is gone has no commit
	return api.WorkerRelease{Number: number, Commit: release.Commit}.String()
}

// noteStart writes the line for the start of a worker's copy.
func (c *Copy) noteStart() {
	text := "starting " + subjectOfNote(c.worker.Shards)
	if c.worker.Standby {
		text = "starting a standby"
	}
	if c.worker.Release != 0 {
		text += fmt.Sprintf(" with release %d", c.worker.Release)
	}
	c.keep(botlog.Line{Kind: api.LogStart, Text: text})
}

// noteAutoRestart says why a setting has the copy replaced, also in the node's log.
func (c *Copy) noteAutoRestart(why string) {
	c.keep(botlog.Line{Kind: api.LogRestart, Text: "restarting in order: " + why})
	c.host.o.Logger.Info("worker restart requested by a setting",
		zap.String("bot", c.ref.Bot), zap.String("why", why), c.partField())
}

// noteReruns writes the line for a copy that has turned reruns on by asking for an event's key.
func (c *Copy) noteReruns() {
	text := subjectOfNote(c.worker.Shards) + " has asked for an event's key, so its interrupted listeners run again; " +
		"`botnode config set worker_reruns=never` prevents that"
	c.keep(botlog.Line{Kind: api.LogReruns, Text: text})
}

// noteEnd writes the line for the end of a copy's processes.
func (c *Copy) noteEnd(a protocol.Exited) {
	if c.worker == nil {
		return
	}
	if a.WasRemoved {
		c.keep(botlog.Line{Kind: api.LogCrash, Text: subjectOfNote(c.worker.Shards) + " was killed: " + a.Why})
		return
	}
	if a.Why != "" { // the program's last lines stand just above, and don't belong in a line of botnode's own
		why, _, _ := strings.Cut(a.Why, errpattern.LastLines)
		why = strings.TrimSpace(errpattern.WithoutOutput(why, ""))
		c.keep(botlog.Line{Kind: api.LogCrash, Text: subjectOfNote(c.worker.Shards) + " has crashed: " + why})
		return
	}
	text := subjectOfNote(c.worker.Shards) + " has stopped"
	c.host.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(c.ref.Bot); b != nil {
			text += whyStopped(b, c.ref.Consumer, c.id)
		}
	})
	c.keep(botlog.Line{Kind: api.LogStop, Text: text})
}

// whyStopped ends the sentence about a copy's planned end. It returns "" if the state doesn't tell.
func whyStopped(b *fsm.Bot, name string, id uint64) string {
	worker, _ := b.Consumer(fsm.WorkerConsumer)
	consumer, _ := b.Consumer(name) // a missing one lists no copy
	record, listed := consumer.Copy(id)
	_, wantedRelease := b.WantedOf(&consumer)
	switch {
	case worker.Stop.InForce:
		return ", and stays stopped until `botnode resume`"
	case !listed:
		return ""
	case record.Leaving:
		return ", because it has to leave " + record.Where
	case record.Release != wantedRelease:
		return " for another release"
	case record.Version != consumer.Version:
		return " for a restart"
	}
	return ""
}

// noteBlocked writes the line for a program that has read no event for the time d.
func (c *Copy) noteBlocked(d time.Duration) {
	text := fmt.Sprintf("the event loop has been blocked for %v, as by an endless loop or a slow synchronous call; "+
		"`botnode why` shows the latest events", d.Round(time.Second))
	c.keep(botlog.Line{Kind: api.LogWarning, Text: text})
}

// noteIntents writes a line if a program asks for the messages of guilds, but not for their text. Its prefix commands
// then fail without an error.
func (c *Copy) noteIntents(intents discord.Intents) {
	if intents.Has(discord.IntentGuildMessages) && !intents.Has(discord.IntentMessageContent) {
		const text = "the bot doesn't ask for the intent MESSAGE_CONTENT, " +
			"so messages in guilds come without their text, unless they mention it"
		c.keep(botlog.Line{Kind: api.LogWarning, Text: text})
	}
}
