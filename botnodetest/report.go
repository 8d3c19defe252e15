package botnodetest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/transcript"
)

// wholeLog is the environment variable that makes a report complete, with the nodes' whole log.
const wholeLog = "BOTNODETEST_LOG"

// lastLines is how many steps, answers and lines of the log a short report shows.
const lastLines = 40

// report returns the text that explains a failed test: what the test and the bot have done. If the cluster isn't idle,
// the report also describes the nodes.
func (c *Cluster) report() string {
	var b strings.Builder
	lines := c.timeline()
	if left := len(lines) - lastLines; left > 0 && !c.logs.all {
		fmt.Fprintf(&b, "  (%d earlier lines)\n", left)
		lines = lines[left:]
	}
	for _, l := range lines {
		if c.logs.all {
			l.text = l.at.Format("15:04:05.000 ") + l.text
		}
		fmt.Fprintf(&b, "  %s\n", strings.ReplaceAll(l.text, "\n", "\n  "))
	}
	for _, letter := range c.deadLetters() {
		fmt.Fprintf(&b, "dead letter: %s\n", letter)
	}
	c.mu.Lock()
	for _, why := range c.failed {
		fmt.Fprintln(&b, why)
	}
	c.mu.Unlock()
	if err := c.lab.Settled(); err != nil {
		fmt.Fprintf(&b, "the cluster is not idle yet: %v\n", err)
		c.reportNodes(&b)
	} else if c.logs.all {
		c.reportNodes(&b)
	}
	if c.logs.all {
		c.reportSessions(&b)
	} else {
		fmt.Fprintf(&b, "Set %s=1 to see the nodes' full logs.", wholeLog)
	}
	return b.String()
}

// timeline merges the steps, the bot's answers and requests, and the log.
func (c *Cluster) timeline() []line {
	c.mu.Lock()
	lines := slices.Concat(c.steps, c.logs.kept())
	c.mu.Unlock()
	d := c.Discord()
	shown := d.Ledger().ShownFrom(0)
	for i, s := range shown {
		l := line{at: s.At}
		if c.logs.all || i >= len(shown)-lastLines { // only for lines that are printed: naming a channel is slow
			l.text = transcript.Shown(s, transcript.Where(d, s))
		}
		lines = append(lines, l)
	}
	for _, r := range d.Ledger().Requests() {
		if text := transcript.Request(r); text != "" {
			lines = append(lines, line{r.At, text})
		}
	}
	slices.SortStableFunc(lines, func(a, b line) int { return a.at.Compare(b.at) })
	return lines
}

func (c *Cluster) reportNodes(b *strings.Builder) {
	leader, _, _ := c.lab.Leader()
	b.WriteString("nodes:")
	for _, id := range c.lab.Nodes() {
		n := c.lab.Node(id)
		switch {
		case n == nil:
			fmt.Fprintf(b, "  %s is down", id)
		case id == leader:
			fmt.Fprintf(b, "  %s is the leader (commit index %d)", id, n.Committed())
		default:
			fmt.Fprintf(b, "  %s is up (commit index %d)", id, n.Committed())
		}
	}
	b.WriteString("\n")
}

func (c *Cluster) reportSessions(b *strings.Builder) {
	_ = c.lab.View(func(bot *fsm.Bot) { // fails only if no node is up, which the report has said
		for _, sh := range bot.Shards() {
			fmt.Fprintf(b, "shard %d: owner %s, committed sequence %d, %d events pending\n",
				sh.Key.Index, sh.Owner.ID, sh.C, sh.PendingCount())
		}
	})
	sum := c.Discord().Ledger().Summary()
	fmt.Fprintf(b, "discord: %d IDENTIFYs, %d RESUMEs (%d succeeded), %d bot messages, REST statuses %v\n",
		sum.Identifies, sum.Resumes, sum.ResumesOK, sum.Posted, sum.Statuses)
}

// tail returns the last n elements.
func tail[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
