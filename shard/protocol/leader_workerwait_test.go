package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

var testWorker = fsm.ConsumerRef{Bot: testBot, Consumer: fsm.WorkerConsumer}

// offer has the supervisor with an id offer a copy with that id.
func (b *leaderBench) offer(id uint64, node fsm.NodeRef) {
	b.t.Helper()
	b.apply(&fsm.Offer{ConsumerRef: testWorker, Copy: fsm.Copy{ID: id, Node: node, Supervisor: id}})
}

func (b *leaderBench) serve(id uint64) {
	b.t.Helper()
	b.apply(&fsm.BeginCopy{ConsumerRef: testWorker, ID: id},
		&fsm.UpdateCopy{ConsumerRef: testWorker, ID: id, State: fsm.CopyReady})
}

// timeUntil lets time pass until a condition holds, and returns how long that took; limit if it never does.
func (b *leaderBench) timeUntil(limit time.Duration, holds func(*fsm.Bot) bool, step func()) time.Duration {
	b.t.Helper()
	begun := b.now
	for isOver := false; !isOver && b.now < begun+limit; {
		step()
		b.l.Wall = b.now.Milliseconds()
		b.settle()
		b.m.View(func(_ uint64, s *fsm.State) { isOver = holds(s.Bot(testBot)) })
	}
	return b.now - begun
}

func TestHowLongASilentNodeKeepsItsWorker(t *testing.T) {
	const soon, later = 1400 * time.Millisecond, 4200 * time.Millisecond
	for name, tc := range map[string]struct {
		isRemote, isStarting, keepsAsking bool
		want                              time.Duration
	}{
		"it serves":                      {want: later},
		"it is of `botnode run`":         {isRemote: true, want: soon},
		"it is starting":                 {isStarting: true, want: soon},
		"its node asks, and isn't fresh": {keepsAsking: true, want: 4600 * time.Millisecond},
	} {
		b := newLeaderBench(t, 1, "joe", "mike")
		joe, mike := b.nodes[0], b.nodes[1]
		b.apply(&fsm.Rules{N: fsm.KnownRules})
		b.configure(`{"placement":"prefer:mike"}`) // so joe has no shard
		b.settle()
		if !tc.isRemote {
			b.apply(&fsm.SetUpWorker{Bot: testBot, WorkerSetup: fsm.WorkerSetup{Node: joe, Supervisor: 1}})
		}
		b.offer(1, joe)
		if !tc.isStarting {
			b.serve(1)
		}
		b.offer(2, mike)
		isGone := func(bot *fsm.Bot) bool { return !bot.AnyWorkerCopy(func(cp *fsm.Copy) bool { return cp.ID == 1 }) }
		took := b.timeUntil(time.Minute, isGone, func() {
			b.pass(200*time.Millisecond, "joe")
			b.m.View(func(_ uint64, s *fsm.State) {
				if tc.keepsAsking && !b.l.Refuses(b.now, joe, HasWork(s, joe)) {
					b.l.Answered(joe, b.now, false)
				}
			})
		})
		if took != tc.want {
			t.Errorf("%s: the worker was given away after %v, want %v", name, took, tc.want)
		}
	}
}

func TestBacklogDelaysAFailbackForALimitedTime(t *testing.T) {
	for name, tc := range map[string]struct{ backlogLasts, want time.Duration }{
		"no backlog":            {0, 10 * time.Second},
		"a backlog":             {time.Minute, time.Minute},
		"a bot that stays busy": {time.Hour, 10*time.Second + longestBacklogWait},
	} {
		b := newLeaderBench(t, 1, "joe", "mike")
		b.apply(&fsm.Rules{N: fsm.KnownRules})
		b.configure(`{"placement":"prefer:mike","failback":true,"failback_after_ms":10000}`)
		b.settle()
		b.begin(0, "s")
		b.offer(1, b.nodes[0])
		b.serve(1)
		sh := b.shard(0)
		b.apply(&fsm.Events{
			Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, SID: "s", Prev: 1, At: b.now.Milliseconds(),
			Evs: []fsm.Event{{S: 2, Type: "TYPING_START", Raw: []byte(`{}`)}},
		})
		var last uint64
		b.m.View(func(_ uint64, s *fsm.State) { last = s.Bot(testBot).LastPos })
		b.offer(2, b.nodes[1])
		readAt := b.now + tc.backlogLasts
		took := b.timeUntil(time.Hour, func(bot *fsm.Bot) bool { return bot.Home.IsReturning }, func() {
			b.pass(200 * time.Millisecond)
			if b.now >= readAt {
				b.apply(&fsm.Ack{ConsumerRef: testWorker, ID: 1, Progress: fsm.Progress{Read: last}})
			}
		})
		if (took - tc.want).Abs() > time.Second {
			t.Errorf("%s: the fail-back has begun after %v, want %v", name, took, tc.want)
		}
	}
}
