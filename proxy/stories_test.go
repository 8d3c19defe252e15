package proxy

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/link"
)

// recorded is a story.Recorder.
type recorded struct {
	mu      sync.Mutex
	records []*story.Record
}

func (r *recorded) Record(record *story.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records = append(r.records, record)
}

// lines has a line for each skip and each run of a message or an interaction.
func (r *recorded) lines(id discord.Snowflake) (out []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range r.records {
		if record.Event.Message != id {
			continue
		}
		if record.Arrival != nil && record.Arrival.NoContent {
			out = append(out, "no text")
		} else if record.Arrival != nil {
			out = append(out, fmt.Sprint(record.Arrival.Skipped))
		}
		for _, run := range record.Runs {
			words := []string{fmt.Sprint(run.Attempt, " ", run.End)}
			if run.Release != 0 {
				words = append(words, fmt.Sprint("release ", run.Release, " ", run.Commit))
			}
			if run.Err != "" {
				words = append(words, run.Err)
			}
			for _, q := range run.Requests {
				words = append(words, fmt.Sprint(q.Method, " ", q.Route, " ", q.Status, " ", q.Code))
			}
			out = append(out, strings.Join(words, " | "))
		}
	}
	return out
}

// wantStory waits for as many lines as are wanted.
func (b *bed) wantStory(id discord.Snowflake, want ...string) {
	b.t.Helper()
	var got []string
	wait.Until(b.t, fmt.Sprint("the story ", want), func() bool {
		got = b.nodes[0].stories.lines(id)
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		b.t.Errorf("the story of %d is\n%q, want\n%q", id, got, want)
	}
}

// write has a message with an id come.
func (b *bed) write(id int) {
	g := guildID(0)
	b.emit(discord.EventMessageCreate, g, fmt.Appendf(nil,
		`{"id":"%d","channel_id":"%d","guild_id":"%d","content":"x","author":{"id":"7"}}`, id, g+1, g))
}

const (
	sendPath = "/channels/1/messages"
	sent     = "POST /channels/{id}/messages 200 0"
)

func TestStoryOfAWorkersRun(t *testing.T) {
	onWorker(t, 1, link.Settings{EventTimeoutMS: 1}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.write(1)
		e := c.gets("run x")
		c.wantAnswer(e, "POST", sendPath, `{}`, "200")
		b.wantStory(1, "1 running | "+sent)
		c.wantAnswer(e, "DELETE", sendPath+"/8", "", "200")
		c.wantAnswer(e, "DELETE", sendPath+"/8", "", "404")
		c.done(e)
		const deletion = " | DELETE /channels/{id}/messages/{id} "
		b.wantStory(1, "1 running | "+sent, "1 done | "+sent+deletion+"200 0"+deletion+"404 10008")

		b.write(2)
		e = c.gets("run x")
		_ = c.addon.Send(link.Message{Op: link.OpError, Event: e.Botnode.Pos, Why: "Error: no postgres://me:secret@db"})
		c.done(e)
		b.wantStory(2, "1 failed | Error: no postgres://[hidden]db")

		b.write(3)
		e = c.gets("run x")
		time.Sleep(time.Millisecond)
		_ = c.addon.Send(link.Message{Op: link.OpDone, Events: []uint64{e.Botnode.Pos}, TimedOut: 1})
		b.wantStory(3, "1 timed_out")

		b.at -= 3000
		b.command(4)
		b.wantStory(farID+4, "[{botnode: worker too_old}]")

		_ = c.addon.Close()
		wait.Until(t, "the crash", func() bool { return c.s.n.worker().Crashes > 0 })
		b.command(5)
		c.kill()
		c.s.launch()
		b.wantStory(farID+5, "[{botnode: worker worker_down}]")
	})
}

// TestRequestsFindTheirEvents: one listener answers later events, and goes on after its own event has finished.
func TestRequestsFindTheirEvents(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.write(1)
		b.write(2)
		b.command(3)
		first, second, third := c.gets("run x"), c.gets("run x"), c.gets("run INTERACTION_CREATE")
		c.done(third)
		b.wantStory(farID+3, "1 done")
		c.wantAnswer(first, "POST", sendPath, `{"message_reference":{"message_id":"2"}}`, "200")
		c.wantAnswer(first, "POST", "/interactions/9000000000000000003/t/callback", `{"type":4}`, "200")
		c.wantAnswer(second, "POST", sendPath, `{"message_reference":{"message_id":1}}`, "200")
		c.done(first, second)
		b.wantStory(1, "1 done")
		b.wantStory(2, "1 done | "+sent+" | "+sent)
		b.wantStory(farID+3, "1 done", "0 late | POST /interactions/{id}/{token}/callback 200 0")

		c.late = true
		c.wantAnswer(first, "POST", sendPath, `{}`, "200")
		c.wantAnswer(tagged{}, "PUT", sendPath+"/1/reactions/x/@me", "", "200")
		c.wantAnswer(tagged{}, "POST", sendPath, `{}`, "200") // for no event
		b.wantStory(1, "1 done", "0 late | "+sent,
			"0 late | PUT /channels/{id}/messages/{id}/reactions/{emoji}/@me 200 0")
	})
}

func TestStoryOfAnEventThatKills(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.command(5)
		e := c.gets("run INTERACTION_CREATE")
		for crashes := 1; ; crashes++ {
			c.wantAnswer(e, "POST", toCallback, `{"type":4}`, "20")
			if c = c.crash(); crashes == 3 {
				break
			}
			e = c.gets("active", "run INTERACTION_CREATE")
		}
		// Discord has refused the repeated answers, which is no failure.
		const tail = " | the worker's process ended: signal: killed | POST /interactions/{id}/{token}/callback "
		b.wantStory(farID+5, "1 stopped"+tail+"200 0", "2 stopped"+tail+"204 0", "3 dead_letter"+tail+"204 0")
	})
}

func TestStoriesNameTheRelease(t *testing.T) {
	onRunningEvent(t, link.Settings{AcceptsDeploys: true, Overlap: true}, func(b *bed, old *fakeCopy, a tagged) {
		old.done(a)
		b.must(&fsm.WriteFiles{
			Bot: bedBot, To: fsm.ToRelease, ID: 1, Last: true, Sum: fileset.Sum{}.String(),
			Release: fsm.ReleaseInfo{Commit: "abc"},
		}, &fsm.ReportInstall{
			Bot: bedBot, Node: b.nodes[0].self, Release: 1, ID: 1, Install: fsm.Install{State: fsm.InstallDone, Seq: 1},
		})
		c := old.s.launch()
		old.exit()
		b.write(9005)
		c.done(c.skipTo("run x"))
		b.wantStory(9005, "1 done | release 1 abc")
	})
}

func TestStoriesTellThatAWorkerGotNoText(t *testing.T) {
	onRunningEvent(t, link.Settings{Overlap: true}, func(b *bed, old *fakeCopy, a tagged) {
		old.done(a)
		old.s.lacks = discord.IntentMessageContent
		b.restartWorker()
		c := old.s.launch()
		old.exit()
		b.write(9005)
		c.done(c.skipTo("run MESSAGE_CREATE"))
		b.wantStory(9005, "no text", "1 done")
		b.emit(discord.EventMessageCreate, guildID(0),
			fmt.Appendf(nil, `{"id":"9006","content":"x","mentions":[{"id":"%d"}]}`, bedSelf))
		c.done(c.skipTo("run x"))
		b.wantStory(9006, "1 done")
	})
}
