package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// onWorker runs a test on a bed with one guild, and a worker that is active at the first node.
func onWorker(t *testing.T, nodes int, settings link.Settings, test func(*testing.T, *bed, *fakeCopy)) {
	t.Helper()
	onBed(t, bedOptions{nodes: nodes, guilds: 1, members: 2}, func(t *testing.T, b *bed) {
		b.at = time.Now().UnixMilli()
		b.api = newFakeAPI(b)
		c := b.nodes[0].supervise(bedSecret, settings).launch()
		c.gets("active")
		test(t, b, c)
	})
}

// fakeAPI is Discord behind each node's limiter.
type fakeAPI struct {
	mu     sync.Mutex
	nonces []string // of the messages
	seen   map[string]bool
}

func newFakeAPI(b *bed) *fakeAPI {
	api := &fakeAPI{seen: map[string]bool{}}
	for _, n := range b.nodes {
		trip, err := rest.New(rest.Options{
			BaseURL: "http://discord.example/api/v10", Transport: api, Token: func() string { return "token" },
		})
		if err != nil {
			b.t.Fatal(err)
		}
		b.t.Cleanup(trip.Close)
		n.trip = trip
	}
	return api
}

func (a *fakeAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	status, body, again := http.StatusOK, `{"id":"77"}`, a.seen[r.Method+r.URL.Path]
	a.seen[r.Method+r.URL.Path] = true
	switch {
	case r.Header.Get(link.HeaderEvent) != "":
		return nil, errors.New("the event's header has reached Discord")
	case strings.HasSuffix(r.URL.Path, "/callback") && again:
		status, body = http.StatusBadRequest, `{"code":40060}`
	case r.Method == http.MethodDelete && again:
		status, body = http.StatusNotFound, `{"code":10008}`
	case r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/messages"):
		var m struct{ Nonce string }
		_ = json.NewDecoder(r.Body).Decode(&m)
		a.nonces = append(a.nonces, m.Nonce)
	}
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// request returns the status and the body of the answer.
func (c *fakeCopy) request(e tagged, method, path, body string) string {
	url := "http://" + c.s.n.server.Addr().String() + "/api/v10" + path
	req, _ := http.NewRequestWithContext(c.t.Context(), method, url, strings.NewReader(body))
	req.Header = http.Header{"Authorization": {"Bot " + c.key}, "Content-Type": {"application/json"}}
	req.Header.Set(link.HeaderEvent, fmt.Sprint(e.Botnode.Pos))
	if c.late {
		req.Header.Set(link.HeaderEvent, fmt.Sprint(e.Botnode.Pos, link.Late))
	}
	res, err := c.b.http.Do(req)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = res.Body.Close() }()
	answer, _ := io.ReadAll(res.Body)
	return fmt.Sprint(res.StatusCode, " ", string(answer))
}

func (c *fakeCopy) wantAnswer(e tagged, method, path, body, want string) {
	c.t.Helper()
	if got := c.request(e, method, path, body); !strings.Contains(got, want) {
		c.t.Errorf("%s %s: %s, want %s", method, path, got, want)
	}
}

func (b *bed) deleteChannel() {
	g := guildID(0)
	b.emit(discord.EventChannelDelete, g, fmt.Appendf(nil, `{"id":"%d","guild_id":"%d","type":0}`, g+1, g))
}

// farID is the lowest id of a command. The time in it is far ahead, so that no command has expired by its id.
const farID = 9000000000000000000

func (b *bed) command(n int64) {
	id := farID + n
	raw := fmt.Appendf(nil, `{"id":"%d","application_id":"99","type":2,"token":"t","guild_id":"%d"}`, id, guildID(0))
	b.emit(discord.EventInteractionCreate, guildID(0), raw)
}

// TestCopyCatchesUp: after a crash the next copy has the guilds as they were, the finished events muted, and the
// others to run under the same keys.
func TestCopyCatchesUp(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		for _, text := range []string{"old", "open", "finished"} {
			b.say(guildID(0), text)
		}
		old, open, finished := c.gets("run old"), c.gets("run open"), c.gets("run finished")
		c.done(old, finished) // and the crash comes before a report
		b.deleteChannel()
		next := c.crash()
		if !strings.Contains(next.guilds[0], `"name":"c"`) {
			t.Errorf("the guild lacks a channel that is deleted later: %s", next.guilds[0])
		}
		if again := next.gets("mute old", "active", "run open"); again.Botnode != open.Botnode ||
			open.Botnode.Key == "" {
			t.Errorf("%+v runs again as %+v", open.Botnode, again.Botnode)
		}
		next.gets("mute finished", "run CHANNEL_DELETE")
		if w := b.nodes[0].worker(); w.Crashes != 1 || w.Why != "node1: signal: killed" {
			t.Errorf("%d crashes: %s", w.Crashes, w.Why)
		}
	})
}

// TestOldMessagesChangeNoMember: libraries copy a message's member into their cache.
func TestOldMessagesChangeNoMember(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		g := guildID(0)
		for id := 1000; id <= 1001; id++ {
			b.emit(discord.EventMessageCreate, g, fmt.Appendf(nil,
				`{"id":"%d","channel_id":"%d","guild_id":"%d","content":"m",`+
					`"author":{"id":"%[1]d","username":"past"},"member":{"roles":[],"nick":"past"}}`, id, g+1, g))
		}
		user := `{"guild_id":"%d","user":{"id":"%d","username":"now"},"nick":"now","roles":[]}`
		b.emit(discord.EventGuildMemberUpdate, g, fmt.Appendf(nil, user, g, 1000))
		b.emit(discord.EventGuildMemberRemove, g, fmt.Appendf(nil, user, g, 1001))
		c.done(c.gets("run m"), c.gets("run m"), c.gets("run GUILD_MEMBER_UPDATE"), c.gets("run GUILD_MEMBER_REMOVE"))
		next := c.crash()
		if d := string(next.gets("mute m").D); strings.Contains(d, "past") || !strings.Contains(d, `"nick":"now"`) {
			t.Errorf("of a member who has changed: %s", d)
		}
		if d := string(next.gets("mute m").D); strings.Contains(d, `"member"`) {
			t.Errorf("of a member who has left: %s", d)
		}
	})
}

// TestMembersOfThePast: a copy that asks while it catches up gets the members of its position.
func TestMembersOfThePast(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		g := guildID(0)
		for range 1000 { // more than run at once
			b.say(g, "x")
		}
		b.emit(discord.EventGuildMemberUpdate, g,
			fmt.Appendf(nil, `{"guild_id":"%d","user":{"id":"1000"},"nick":"later"}`, g))
		c = c.crash()
		c.gets("active", "run x")
		c.send(discord.OpRequestGuildMembers, fmt.Sprintf(`{"guild_id":"%d","query":"","limit":0}`, g))
		for e := range c.events {
			if e.T == discord.EventGuildMembersChunk {
				if d := string(e.D); strings.Contains(d, "later") || !strings.Contains(d, "user0") {
					t.Errorf("%s", d)
				}
				return
			}
		}
		t.Error("no answer")
	})
}

// TestDeployOverlaps: the old copy finishes what it has begun, and the new one holds that meanwhile.
func TestDeployOverlaps(t *testing.T) {
	onWorker(t, 1, link.Settings{Overlap: true}, func(t *testing.T, b *bed, old *fakeCopy) {
		b.say(guildID(0), "slow")
		slow := old.gets("run slow")
		old.s.awaitOffer()
		b.restartWorker()
		next := old.s.launch()
		next.gets("hold slow", "active")
		b.say(guildID(0), "new")
		next.gets("run new")
		old.wantAnswer(slow, "POST", "/channels/1/messages", `{"content":"x"}`, "200")
		old.done(slow)
		next.gets("run 0, drop 1")
		if stop := old.exit(); stop.Kill || stop.Why != "" || b.nodes[0].worker().Crashes != 0 {
			t.Errorf("%+v, %+v", stop, b.nodes[0].worker())
		}
		for e := range old.events {
			t.Errorf("the old copy has got %v", e)
		}
	})
}

// TestDeployWaitsForTheProgramsStart: a version that fails in its ready listener leaves the old one active.
func TestDeployWaitsForTheProgramsStart(t *testing.T) {
	onWorker(t, 1, link.Settings{Overlap: true}, func(t *testing.T, b *bed, old *fakeCopy) {
		old.s.awaitOffer()
		old.s.busy = true
		b.restartWorker()
		next := old.s.launch()
		for range 20 {
			b.say(guildID(0), "x")
			old.done(old.gets("run x"))
			time.Sleep(100 * time.Millisecond) // for a promotion to come
		}
		next.kill()
		wait.Until(t, "the failure", func() bool { return b.nodes[0].worker().Failed == 1 })
		b.say(guildID(0), "still")
		old.gets("run still")
	})
}

// TestDrainEndsInTime: what the old copy doesn't finish runs in the new one, and the old one's requests are refused.
func TestDrainEndsInTime(t *testing.T) {
	onWorker(t, 1, link.Settings{Overlap: true, DrainTimeoutMS: 10_000}, func(t *testing.T, b *bed, old *fakeCopy) {
		b.say(guildID(0), "stuck")
		stuck := old.gets("run stuck")
		old.s.awaitOffer()
		b.restartWorker()
		next := old.s.launch()
		next.gets("hold stuck", "active", "run 1, drop 0")
		old.wantAnswer(stuck, "POST", "/channels/1/messages", `{"content":"x"}`, "worker_stopped")
	})
}

func TestStandbyTakesOver(t *testing.T) {
	onWorker(t, 2, link.Settings{Standby: true}, func(t *testing.T, b *bed, active *fakeCopy) {
		standby := b.nodes[1].supervise(bedSecret, link.Settings{Standby: true}).launch()
		wait.Until(t, "a standby", func() bool {
			w := b.nodes[0].worker()
			cp, _ := w.Copy(standby.id)
			return cp.State == fsm.CopyReady
		})
		standby.wantAnswer(tagged{}, "POST", "/channels/1/messages", `{}`, "worker_standby")
		standby.wantAnswer(tagged{}, "PUT", "/applications/99/commands", `[]`, "200")
		presence := func() (text string) {
			b.nodes[0].View(func(s *fsm.State) {
				raw, _ := s.Bot(bedBot).PresenceOf(0)
				text = string(raw)
			})
			return text
		}
		standby.send(discord.OpPresenceUpdate, `{"status":"idle","activities":[],"since":null,"afk":false}`)
		b.say(guildID(0), "one")
		b.say(guildID(0), "two")
		standby.gets("hold one", "hold two")
		active.done(active.gets("run one"))
		standby.gets("run 0, drop 1")
		if strings.Contains(presence(), "idle") {
			t.Error("a standby has set the presence")
		}
		active.kill()
		standby.gets("active", "run 1, drop 0")
		wait.Until(t, "the presence", func() bool { return strings.Contains(presence(), "idle") })
		standby.wantAnswer(tagged{}, "POST", "/channels/1/messages", `{}`, "200")
	})
}

// TestRepeatedRunSendsTheSame: the library's own nonces are random, and Discord refuses a second answer or deletion.
func TestRepeatedRunSendsTheSame(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.command(5)
		const callback, message = toCallback + "?with_response=true", "/channels/1/messages"
		e := c.gets("run INTERACTION_CREATE")
		c.wantAnswer(e, "POST", callback, `{"type":4}`, "200")
		c.wantAnswer(e, "POST", message, `{"nonce":"bn-_random"}`, "200")
		c.wantAnswer(e, "DELETE", message+"/8", "", "200")
		c.wantAnswer(e, "DELETE", message+"/8", "", "404")
		c = c.crash()
		e = c.gets("active", "run INTERACTION_CREATE")
		c.wantAnswer(e, "POST", callback, `{"type":4}`, `"resource":{"message":{"id":"77"},"type":4}`)
		c.wantAnswer(e, "POST", callback, `{"type":4}`, "40060")
		c.wantAnswer(e, "POST", message, `{"nonce":"bn-_another"}`, "200")
		c.wantAnswer(e, "POST", message, `{"nonce":"bn-_a third"}`, "200")
		c.wantAnswer(e, "DELETE", message+"/8", "", "204")
		if n := b.api.nonces; n[0] != n[1] || n[1] == n[2] {
			t.Errorf("nonces: %q", n)
		}
	})
}

func TestStaleInteractionsAreCounted(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.at -= 3000
		b.command(5)
		b.say(guildID(0), "as old")
		c.gets("run as old")
		wait.Until(t, "the count", func() bool { return b.nodes[0].worker().Stale == 1 })
	})
}

// TestCutOffCopyDoesNothing: its requests wait, and fail only when the node learns that it was replaced.
func TestCutOffCopyDoesNothing(t *testing.T) {
	onWorker(t, 2, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		cut := b.nodes[0]
		b.say(guildID(0), "x")
		e := c.gets("run x")
		cut.setAway("no leader")
		cut.setLag(true)
		wait.Until(t, "a beat that isn't fresh", func() bool { return !c.s.fresh.Load() })
		answer := make(chan string)
		go func() { answer <- c.request(e, "POST", "/channels/1/messages", `{}`) }()
		b.commit(b.nodes[1], func(*fsm.State) fsm.Command { return &fsm.Down{Node: cut.self} })
		cut.setAway("")
		if stop := c.s.expect(link.OpStop); !stop.Kill {
			t.Errorf("%+v", stop)
		}
		if got := <-answer; !strings.HasPrefix(got, "409") || len(b.api.nonces) > 0 {
			t.Errorf("%s; %d messages were sent", got, len(b.api.nonces))
		}
	})
}

func TestSuspectRunsAlone(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.say(guildID(0), "innocent")
		b.say(guildID(0), "fatal")
		c.gets("run innocent", "run fatal")
		c = c.crash()
		c.gets("active", "run innocent", "run fatal")
		c = c.crash()
		c.done(c.gets("active", "run innocent"))
		fatal := c.gets("run fatal")
		b.say(guildID(0), "later")
		c = c.crash()
		c.gets("mute innocent", "mute fatal", "active", "run later")
		b.nodes[0].View(func(s *fsm.State) {
			if dead := s.Bot(bedBot).DeadLetters(); len(dead) != 1 || dead[0].Entry.Pos != fatal.Botnode.Pos {
				t.Errorf("dead letters: %+v", dead)
			}
		})
	})
}

// TestSignalFromElsewhere: the process may have its SIGTERM when its events are finished.
func TestSignalFromElsewhere(t *testing.T) {
	onWorker(t, 1, link.Settings{Overlap: true}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.say(guildID(0), "x")
		e := c.gets("run x")
		_ = c.addon.Send(link.Message{Op: link.OpLeave})
		next := c.s.launch()
		next.gets("active", "hold x")
		c.done(e)
		if m, err := c.addon.Receive(wait.Patience); err != nil || m.Op != link.OpLeft {
			t.Fatal(m, err)
		}
		next.gets("run 0, drop 1")
	})
}

func TestProgramThatNeverComes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := newBed(t, bedOptions{nodes: 2})
		s := b.nodes[0].supervise(bedSecret, link.Settings{StartTimeoutMS: 10_000})
		s.expect(link.OpStart)
		b.nodes[1].supervise(bedSecret, link.Settings{}) // without another node to try, the program is left running
		if stop := s.expect(link.OpStop); !strings.Contains(stop.Why, "NODE_OPTIONS") {
			t.Errorf("%+v", stop)
		}
	})
}

func TestWhoMaySupervise(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		for key, want := range map[string]int{b.key: http.StatusForbidden, "wrong": http.StatusUnauthorized} {
			_, err := b.nodes[0].openLink(link.PathSupervisor, key)
			if refused, ok := errors.AsType[*link.RefusedError](err); !ok || refused.Status != want {
				t.Errorf("%v, want status %d", err, want)
			}
		}
		if _, err := b.nodes[0].openLink(link.PathAddon, b.key); err == nil {
			t.Error("a client key passes for a copy's")
		}
		key, stored := b.newKey("run", fsm.RightEvents|fsm.RightREST|fsm.RightCatchUp)
		s := b.nodes[0].supervise(key, link.Settings{})
		s.expect(link.OpStart)
		b.must(&fsm.DropClientKey{Bot: bedBot, Name: stored.Name, Hash: stored.Hash})
		wait.Until(t, "the end of a revoked key's copies", func() bool { return len(b.nodes[0].worker().Copies) == 0 })
	})
}

// TestNodeHandsRemoteCopiesOver: a node that stops keeps a copy until another node has the next one ready.
func TestNodeHandsRemoteCopiesOver(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		key, _ := b.newKey("run", fsm.RightEvents|fsm.RightREST|fsm.RightCatchUp)
		old := b.nodes[0].supervise(key, link.Settings{Overlap: true}).launch()
		old.gets("active")
		other := b.nodes[1].supervise(key, link.Settings{Overlap: true})
		ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
		defer cancel()
		var wg sync.WaitGroup
		wg.Go(func() { b.nodes[0].server.HandOver(ctx) })
		other.launch().gets("active")
		old.exit()
		if wg.Wait(); ctx.Err() != nil || b.nodes[1].worker().Crashes != 0 {
			t.Errorf("%v, %+v", ctx.Err(), b.nodes[1].worker())
		}
	})
}

// TestKeyCatchesUp: a client without an add-on gets what it has missed, after the guilds as they were.
func TestKeyCatchesUp(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		b.key, _ = b.newKey("jda", fsm.RightEvents|fsm.RightCatchUp)
		consumer := func() (c fsm.Consumer) {
			b.nodes[0].View(func(s *fsm.State) { c, _ = s.Bot(bedBot).Consumer(fsm.KeyConsumer("jda", 0, 1)) })
			return c
		}
		c := b.nodes[0].dial("v=10")
		c.begun(discord.IntentsAll, "")
		b.say(guildID(0), "read")
		b.say(guildID(0), "unconfirmed")
		c.event(discord.EventMessageCreate)
		c.event(discord.EventMessageCreate)
		c.drop() // before it has answered the ping after the last one
		wait.Until(t, "the client's end", func() bool { return len(consumer().Copies) == 0 })
		b.deleteChannel()

		c = b.nodes[1].dial("v=10")
		c.resume("any", 3)
		c.wantInvalid()
		c.identify(discord.IntentsAll, "")
		c.isReady()
		if d := string(c.event(discord.EventGuildCreate).D); !strings.Contains(d, `"name":"c"`) {
			t.Errorf("the guild lacks a channel that is deleted later: %s", d)
		}
		for m := c.next(); m.content() != "unconfirmed"; m = c.next() {
			if m.content() != "read" {
				t.Fatalf("%s %s", m.T, m.D)
			}
		}
		if d := string(c.event(discord.EventChannelDelete).D); strings.Contains(d, "botnode") {
			t.Errorf("a field for an add-on: %s", d)
		}
		go func() { _, _ = c.read() }() // it answers the ping
		wait.Until(t, "the receipt", func() bool {
			now := consumer()
			return now.Read > 0 && len(now.Open) == 0 && now.Crashes == 0
		})
	})
}

// TestMembersAtTheStart: who may have them gets them all, so that it needn't ask; others get only the bot.
func TestMembersAtTheStart(t *testing.T) {
	onBed(t, bedOptions{guilds: 1, members: 300}, func(t *testing.T, b *bed) {
		for intents, want := range map[discord.Intents]int{
			discord.IntentGuilds: 1, discord.IntentGuilds | discord.IntentGuildMembers: 301,
		} {
			c := b.nodes[0].dial("v=10")
			c.identify(intents, `,"large_threshold":250`)
			c.isReady()
			if got := strings.Count(string(c.event(discord.EventGuildCreate).D), `"user"`); got != want {
				t.Errorf("%v: %d members, want %d", intents, got, want)
			}
		}
	})
}
