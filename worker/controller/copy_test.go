package controller_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// wantFinished compares which of some events the cluster takes as finished, when a report has had its time.
func (b *bed) wantFinished(want map[uint64]bool) {
	b.Helper()
	b.pass(5 * time.Second)
	progress := b.worker().Progress
	for pos, isFinished := range want {
		if progress.Finished(pos) != isFinished {
			b.Fatalf("the cluster has %+v, want %v", progress, want)
		}
	}
}

func TestClusterLearnsWhichEventsAreFinished(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		slow := p.beginMessage()
		quick := p.beginMessage()
		p.finish(quick)
		b.wantFinished(map[uint64]bool{slow: false, quick: true})
		b.joe.isCutOff.Store(true)
		p.finish(slow)
		b.wantFinished(map[uint64]bool{slow: false})
		b.joe.isCutOff.Store(false)
		b.wantFinished(map[uint64]bool{slow: true})
		b.wantLines(&b.stories, fmt.Sprint(quick, " done"), fmt.Sprint(slow, " done"))
	})
}

func TestEventReachesTheProgramWithoutDelay(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		b.pass(1030 * time.Millisecond) // between two beats
		began := time.Now()
		p.beginMessage()
		if took := time.Since(began); took > 0 {
			b.Errorf("the event has waited for a timer, for %v", took)
		}
	})
}

func TestNextCopyRunsWhatACrashHasLeft(t *testing.T) {
	for _, r := range []rules{{}, {reruns: true}} {
		withSession(t, func(b *bed) {
			p := b.joe.supervise(r).serve()
			next := b.mike.supervise(r)
			interrupted := p.beginMessage()
			p.finish(p.beginMessage())
			unread := b.say()
			p.crash("")
			b.must(&fsm.Drain{ID: "joe", On: true}) // the next copy is to know only what the state does
			left := []uint64{unread}
			if r.reruns {
				left = []uint64{interrupted, unread}
			}
			for range 2*protocol.PageSize + 1 {
				left = append(left, b.say())
			}
			p = next.serve()
			for _, pos := range left {
				p.begin(pos)
				p.finish(pos)
			}
			expectNothing(b, 5*time.Second, p.events)
		})
	}
}

func TestNewChatWaitsForFewOldMessages(t *testing.T) {
	const written = 500
	for replay, want := range map[string]int{link.ReplayCurrent: 100, link.ReplayAll: written} {
		withSession(t, func(b *bed) {
			s := b.joe.supervise(rules{replay: replay})
			first := s.serve()
			for range written {
				first.finish(first.beginMessage())
			}
			b.pass(5 * time.Second)
			first.crash("")
			second := s.serve()
			b.say()
			old := 0
			for receive(b, "an event", second.events).mode == "mute" {
				old++
			}
			if old != want {
				t.Errorf("with %q, a new message has come after %d old ones, want %d", replay, old, want)
			}
		})
	}
}

func TestNewCopyGetsTheOldMessagesOfItsGuildsMuted(t *testing.T) {
	withSession(t, func(b *bed) {
		const left = guild + 1
		s := b.joe.supervise(rules{})
		p := s.serve()
		for _, pos := range []uint64{
			b.commit(discord.EventGuildCreate, left, fmt.Sprintf(`{"id":"%d"}`, left)),
			b.sayIn(left),
			b.say(),
			b.commit(discord.EventGuildDelete, left, fmt.Sprintf(`{"id":"%d"}`, left)),
		} {
			p.begin(pos)
			p.finish(pos)
		}
		p.crash("")
		p = s.serve()
		e := receive(b, "the old message", p.events)
		if e.Type != discord.EventMessageCreate || e.Guild != guild || e.mode != "mute" {
			b.Errorf("%+v in the mode %q", e.Entry, e.mode)
		}
		expectNothing(b, 5*time.Second, p.events)
	})
}

func TestEndOfAnAddonsLinkStopsTheCopy(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		p.addon.close()
		p.addon = nil
		if order := p.obeyStop(); !strings.Contains(order.Why, "processes exited") {
			b.Errorf("%+v", order)
		}
		if e := receive(b, "the end of the gateway connection", p.events); e.Entry != nil {
			b.Errorf("%+v", e.Entry)
		}
		p.supervisor.serve()
	})
}

func TestRestartWaitsForTheRunningEvent(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		running := p.beginMessage()
		b.must(&fsm.RestartConsumer{ConsumerRef: theWorker, Version: b.worker().Version + 1})
		expectNothing(b, 10*time.Second, p.supervisor.messages)
		p.finish(running)
		if order := p.obeyStop(); order.Kill || order.Why != "" {
			b.Errorf("%+v", order)
		}
		p.supervisor.serve().beginMessage()
		b.wantLines(&b.errorList)
		b.wantLogs("start: starting the bot", "stop: the bot has stopped for a restart", "start: starting the bot")
	})
}

func TestClientCatchesUpAtAnotherNode(t *testing.T) {
	withSession(t, func(b *bed) {
		key := b.addKey("web", fsm.RightEvents|fsm.RightCatchUp)
		connect := func(ctx context.Context, n *node) <-chan event {
			client, _ := n.keys.Lookup(key)
			c, err := n.host.Open(ctx, client, 0, 1)
			b.check(err)
			return b.identify(ctx, c, 0, 1)
		}
		atJoe, disconnect := context.WithCancel(b.Context())
		defer disconnect()
		events := connect(atJoe, b.joe)
		if want := b.say(); receive(b, "an event", events).Pos != want {
			b.Fatalf("the first event isn't %d", want)
		}
		b.pass(5 * time.Second)
		disconnect()
		b.pass(time.Second)
		missed := []uint64{b.say(), b.say()}
		events = connect(b.Context(), b.mike)
		got := []uint64{receive(b, "an event", events).Pos, receive(b, "an event", events).Pos}
		if !slices.Equal(got, missed) {
			b.Errorf("%v, want %v", got, missed)
		}
	})
}

func TestRequestToLeaveAVoiceChannelWaitsForTheShardsRateLimit(t *testing.T) {
	withSession(t, func(b *bed) {
		s := b.joe.supervise(rules{})
		p := s.serve()
		const inChannel = `{"guild_id":"%d","channel_id":"6","user_id":"%d","session_id":"s"}`
		joined := b.commit(discord.EventVoiceStateUpdate, guild, fmt.Sprintf(inChannel, guild, botUser))
		p.begin(joined)
		p.finish(joined)
		b.joe.shardIsBusy.Store(true)
		p.crash("")
		s.serve()
		for waited := time.Duration(0); len(b.joe.spoken.take()) == 0; waited += time.Second {
			if waited > 10*time.Minute {
				b.Fatal("the bot stays in the channel of a process that has ended")
			}
			b.pass(time.Second)
		}
		b.pass(time.Minute)
		b.joe.shardIsBusy.Store(false)
		b.pass(time.Second)
		if got := b.joe.spoken.take(); len(got) != 1 || !strings.Contains(got[0], `"channel_id":null`) {
			b.Errorf("%q", got)
		}
	})
}

func TestSupervisorThatLeavesHandsTheBotOver(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		next := b.mike.supervise(rules{})
		p.supervisor.send(link.Message{Op: link.OpLeave})
		p.obeyStop()
		next.serve().beginMessage()
		p.supervisor.expect(link.OpLeft)
		b.wantLogs("start: starting the bot", "stop: the bot has stopped, because it has to leave joe",
			"move: the bot moves from joe to mike", "start: starting the bot")
	})
}

func TestEmptyFolderWaitsForTheNodeThatHasTheFirstFiles(t *testing.T) {
	withSession(t, func(b *bed) {
		empty := b.joe.supervise(rules{hasFiles: true, hasEmptyFolder: true})
		expectNothing(b, 2*time.Second, empty.messages)
		b.mike.supervise(rules{hasFiles: true}).serve()
		expectNothing(b, time.Minute, empty.messages)
	})
}

func TestEmptyFolderStartsIfNoOtherNodeRunsTheWorker(t *testing.T) {
	withSession(t, func(b *bed) {
		empty := b.joe.supervise(rules{hasFiles: true, hasEmptyFolder: true})
		b.pass(10 * time.Second)
		empty.serve()
	})
}
