package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

var theWorker = ConsumerRef{Bot: testBot, Consumer: WorkerConsumer}

// workerBench is setup under the newest rules, with more of the configuration's JSON.
func workerBench(t *testing.T, config string) *bench {
	t.Helper()
	b := setup(t)
	b.must(&Rules{N: KnownRules}, &Interests{Bot: testBot, Rev: b.bot().InterestsRev},
		&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: []byte(`{"intents":513` + config + `}`)})
	return b
}

// offer is that of a node's own supervisor.
func offer(id uint64, node NodeRef) *Offer {
	cp := Copy{ID: id, Node: node, Supervisor: uint64(node.ID[0]), Where: node.ID}
	return &Offer{ConsumerRef: theWorker, Copy: cp}
}

func standbyOffer(id uint64, node NodeRef) *Offer {
	o := offer(id, node)
	o.Copy.WantsStandby = true
	return o
}

func exclusiveOffer(id uint64, node NodeRef) *Offer {
	o := offer(id, node)
	o.Copy.Exclusive = true
	return o
}

func raise(id uint64, state CopyState) *UpdateCopy {
	return &UpdateCopy{ConsumerRef: theWorker, ID: id, State: state}
}

func crash(id uint64, failed bool, suspects ...uint64) *UpdateCopy {
	return &UpdateCopy{
		ConsumerRef: theWorker, ID: id, State: CopyGone, Why: "killed", Failed: failed, Suspects: suspects,
	}
}

func identify(id uint64) *BeginCopy {
	return &BeginCopy{ConsumerRef: theWorker, ID: id, Intents: uint64(discord.IntentsAll), Now: 2000}
}

func ack(id, read uint64, open ...uint64) *Ack {
	a := &Ack{ConsumerRef: theWorker, ID: id, Progress: Progress{Read: read}, CaughtUp: true}
	for _, pos := range open {
		a.Open = append(a.Open, OpenEvent{Pos: pos})
	}
	return a
}

func (b *bench) worker() Consumer {
	c, _ := b.bot().Consumer(WorkerConsumer)
	return c
}

// messages commits so many.
func (b *bench) messages(n int) {
	for range n {
		c := b.shard(shard0).C
		b.must(events(1, c, message(c+1, 40)))
	}
}

// A checkpoint that comes from a snapshot has the present policies. So one that doesn't must show the same.
func TestThePastFollowsThePresentPolicies(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe), identify(1))
	b.messages(1)
	b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: []byte(`{"caches":{"roles":{"mode":"off"}}}`)})
	for _, state := range []string{"live", "restored"} {
		past, ok := b.state.Past(b.bot(), b.bot().LastPos-1)
		if !ok {
			t.Fatalf("the %s state has no checkpoint", state)
		}
		if _, areKept := past.Cache().Count(cache.Roles); areKept {
			t.Errorf("the past of the %s state has roles", state)
		}
		b.throughSnapshot()
	}
}

func TestWhichCopyRuns(t *testing.T) {
	type then = []Command
	restart := &RestartConsumer{ConsumerRef: theWorker, Version: 1}
	joeLeaves := &Leave{ConsumerRef: theWorker, Supervisor: 'j'}
	running := []Command{offer(1, joe), offer(2, mike), offer(3, joe), raise(1, CopyReady)}
	paired := []Command{standbyOffer(1, joe), standbyOffer(2, mike), standbyOffer(3, joe), raise(1, CopyReady)}
	alone := []Command{exclusiveOffer(1, joe), exclusiveOffer(3, joe), raise(1, CopyReady)}
	reads := &ReportHazard{ConsumerRef: theWorker, ID: 1, Hazard: Hazard{HazardReads, "a file"}}
	saves := &ReportHazard{ConsumerRef: theWorker, ID: 1, Hazard: Hazard{HazardExclusive, "a file"}}
	port := &DescribeCopy{ConsumerRef: theWorker, ID: 1, Handover: "a port"}
	waiting := slices.Concat(running, then{reads, restart, raise(3, CopyReady), raise(1, CopyStopping)})
	unsafe := slices.Concat(paired, then{saves, raise(2, CopyReady)})
	third := slices.Concat(paired, then{reads, raise(2, CopyReady), restart, raise(3, CopyReady)})
	drainedAndQuiet := then{&Drain{ID: "joe", On: true}, &ReportUse{ConsumerRef: theWorker, ID: 1}}
	for name, c := range map[string]struct {
		first, next []Command
		want        string
	}{
		"one of all offers":          {running, nil, "1 active, 2 offered, 3 offered"},
		"again where its files are":  {running, then{crash(1, false)}, "2 offered, 3 starting"},
		"elsewhere after a failure":  {running, then{crash(1, false), crash(3, true)}, "2 starting"},
		"elsewhere if its node dies": {running, then{&Down{Node: joe}}, "2 starting"},
		"a deploy overlaps":          {running, then{restart}, "1 active, 2 offered, 3 starting"},
		"and hands over":             {running, then{restart, raise(3, CopyReady)}, "1 draining, 2 offered, 3 active"},
		"a bad version is given up":  {running, then{restart, crash(3, true)}, "1 active, 2 offered"},
		"leaving waits":              {running, then{joeLeaves}, "1 active, 2 starting"},
		"but not for nobody":         {running, then{joeLeaves, crash(2, true)}, "1 draining"},
		"a drained node":             {running, drainedAndQuiet, "1 active, 2 starting, 3 offered"},
		"a standby is elsewhere":     {paired, then{raise(2, CopyReady)}, "1 active, 2 ready, 3 offered"},
		"and takes over at once":     {paired, then{raise(2, CopyReady), crash(1, false)}, "2 active, 3 starting"},
		"and is no new version":      {paired, then{raise(2, CopyReady), restart}, "1 active, 2 ready, 3 starting"},
		"exclusive drains first":     {alone, then{restart, raise(1, CopyStopping)}, "1 stopping, 3 offered"},
		"and starts afterwards":      {alone, then{restart, raise(1, CopyGone)}, "3 starting"},

		"a hazard is exclusive":  {running, then{saves, reads, restart}, "1 draining, 2 offered, 3 offered"},
		"also if it comes late":  {running, then{restart, saves}, "1 draining, 2 offered, 3 stopping"},
		"a reader ends first":    {waiting, nil, "1 stopping, 2 offered, 3 ready"},
		"and is then replaced":   {waiting, then{raise(1, CopyGone)}, "2 offered, 3 active"},
		"unless it saves":        {waiting, then{saves, raise(1, CopyGone)}, "2 starting, 3 stopping"},
		"nor by its standby":     {third, then{raise(1, CopyGone)}, "2 stopping, 3 active"},
		"an unsafe standby runs": {unsafe, then{crash(1, false)}, "2 active, 3 starting"},
		"but ends at a deploy":   {unsafe, then{restart}, "1 draining, 2 stopping, 3 offered"},

		"a port is handed over": {running, then{port, restart}, "1 active, 2 offered, 3 starting"},
		"but at one node only":  {running, then{port, joeLeaves}, "1 draining, 2 offered"},
		"and for good": {
			running, then{port, restart, raise(3, CopyReady), crash(3, true)}, "1 draining, 2 starting",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := workerBench(t, "")
			b.must(slices.Concat(c.first, c.next)...)
			var got []string
			for _, cp := range b.worker().Copies {
				got = append(got, fmt.Sprint(cp.ID, " ", cp.State))
			}
			if slices.Sort(got); strings.Join(got, ", ") != c.want {
				t.Errorf("%v, want %s", got, c.want)
			}
		})
	}
}

// TestEventsHaveOneOwner: an event is the old copy's up to the cut, and passes on when that one stops.
func TestEventsHaveOneOwner(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe), identify(1), raise(1, CopyReady), offer(2, joe))
	p := b.bot().LastPos
	b.messages(3)
	b.must(&RestartConsumer{ConsumerRef: theWorker, Version: 1}, identify(2), ack(2, p+3))
	if c := b.worker(); c.Finished(p + 1) {
		t.Error("a copy that doesn't serve has finished an event")
	}
	b.must(raise(2, CopyReady))
	b.messages(1)
	owners := func() string {
		c := b.worker()
		return fmt.Sprint(c.Owner(p+1), c.Owner(p+2), c.Owner(p+3), c.Owner(p+4))
	}
	if got := owners(); got != "1 1 1 2" {
		t.Errorf("after the promotion: %s", got)
	}
	last := ack(1, p+2, p+1)
	last.Last = true
	b.must(last, ack(2, p+4, p+1, p+2, p+3), ack(1, p+1, p+1))
	if c := b.worker(); owners() != "1 1 2 2" || !slices.Equal(c.Open, []OpenEvent{{Pos: p + 1}, {Pos: p + 3}}) {
		t.Errorf("after the reports: %s, %+v", owners(), c.Progress)
	}
	b.must(raise(1, CopyStopping))
	if r := b.do(ack(1, p+4))[0]; r.Code == OK || owners() != "2 2 2 2" {
		t.Errorf("after the stop: %v, %s", r.Code, owners())
	}
}

func TestEventThatKillsThreeCopies(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe), identify(1))
	p := b.bot().LastPos
	b.messages(2)
	for id, suspects := range [][]uint64{{p + 1, p + 2}, {p + 1, p + 2}, {p + 1}} {
		id := uint64(id + 1)
		if n := b.bot().DeadCount(); n != 0 {
			t.Fatalf("%d dead letters before crash %d", n, id)
		}
		b.must(raise(id, CopyReady), ack(id, p+2, p+1, p+2), offer(id+1, joe), crash(id, false, suspects...))
	}
	c, dead := b.worker(), b.bot().DeadLetters()
	if len(dead) != 1 || dead[0].Entry.Pos != p+1 || !slices.Equal(c.Open, []OpenEvent{{Pos: p + 2}}) {
		t.Errorf("%d dead letters, and open are %+v", len(dead), c.Open)
	}
}

// TestWhatWaitsIsBounded: within the bound the journal keeps everything, whatever it retains for others.
func TestWhatWaitsIsBounded(t *testing.T) {
	b := workerBench(t, `,"retain_bytes":1000,"catch_up_bytes":28000`) // 100 messages
	b.must(offer(1, joe), identify(1), crash(1, true))
	p, gaps := b.bot().LastPos, b.bot().GapCount
	b.messages(100)
	if c := b.worker(); !b.bot().HasFrom(p+1) || c.Lost != 0 || b.bot().GapCount != gaps {
		t.Fatalf("within the bound: %+v", c)
	}
	b.messages(400)
	c, last := b.worker(), b.bot().Gaps[len(b.bot().Gaps)-1]
	waiting, retained := b.bot().LastPos-c.Watermark(), b.bot().journal.bytes
	if waiting < 100 || waiting > 130 || c.Lost+waiting != 500 || last.Kind != GapConsumer || retained > 40000 {
		t.Errorf("%d wait, %d are lost, %d bytes are retained, and the gap is %+v", waiting, c.Lost, retained, last)
	}
	late := events(1, b.shard(shard0).C, message(b.shard(shard0).C+1, 40))
	late.At += DefaultCatchUpMS
	b.must(late)
	if c := b.worker(); b.bot().LastPos-c.Watermark() > 20 {
		t.Errorf("after a day %d wait", b.bot().LastPos-c.Watermark())
	}
}

func TestFiveMinutesOfEventsWait(t *testing.T) {
	const size, perMinute = 1 << 20, 60 // 128 MiB last two minutes
	for name, tc := range map[string]struct {
		config      string
		least, most uint64 // events that wait in the end
	}{
		"by default":              {"", 5 * perMinute, 7 * perMinute},
		"a bound of size is kept": {`,"catch_up_bytes":134217728`, 127, 160},
		"a bound of time is kept": {`,"catch_up_ms":180000`, 3 * perMinute, 4 * perMinute},
	} {
		t.Run(name, func(t *testing.T) {
			b := workerBench(t, tc.config)
			b.must(offer(1, joe), identify(1), crash(1, true))
			const phrase = "thirty-two bytes that come again" // a single byte unpacks more slowly
			raw := []byte(`"` + strings.Repeat(phrase, size/len(phrase)) + `"`)
			for i := range int64(8 * perMinute) {
				c := b.shard(shard0).C
				batch := events(1, c, Event{S: c + 1, Type: "TYPING_START", Guild: 40, Raw: raw})
				batch.At += i * 60_000 / perMinute
				b.must(batch)
			}
			waiting, checkpoints := b.bot().LastPos-b.worker().Read, len(b.bot().consumers.checkpoints)
			if waiting < tc.least || waiting > tc.most || checkpoints > 2*checkpointShare {
				t.Errorf("%d events wait, with %d checkpoints", waiting, checkpoints)
			}
		})
	}
}

func TestGuildsThatArriveAreNoBacklog(t *testing.T) {
	const guilds, size, minute = 100, 2 << 20, 60_000 // a session's guilds exceed the bound by half
	b := workerBench(t, "")
	b.must(offer(1, joe), identify(1), crash(1, true))
	name := strings.Repeat("n", size)
	var at int64
	sendGuilds := func(name string) {
		for i := range discord.Snowflake(guilds) {
			c, id := b.shard(shard0).C, (i+1)<<23
			raw := fmt.Appendf(nil, `{"id":"%d","unavailable":false,"members":[],"presences":["%s"]}`, id, name)
			batch := events(1, c, Event{S: c + 1, Type: "GUILD_CREATE", Guild: id, Raw: raw})
			at += 20 * minute / guilds
			batch.At += at
			b.must(batch)
		}
	}
	sendGuilds("")
	sendGuilds(name)
	if lost := b.worker().Lost; lost != 0 {
		t.Errorf("%d events are lost to the guilds of one session", lost)
	}
	if counted := b.bot().QueuedBytes(); counted < DefaultCatchUpBytes/8 || counted > DefaultCatchUpBytes/2 {
		t.Errorf("they count as %d bytes, so sessions that keep ending would fill the memory", counted)
	}
}

// change draws an event that changes the cache.
func change(t *rapid.T) (kind string, guild discord.Snowflake, raw string) {
	guild = discord.Snowflake(rapid.IntRange(1, 2).Draw(t, "guild") << 23)
	id, name := int(guild)+rapid.IntRange(1, 4).Draw(t, "id"), rapid.IntRange(0, 9).Draw(t, "name")
	member := fmt.Sprintf(`"user":{"id":"%d","username":"u%d"},"roles":[]`, id, name)
	channel := fmt.Sprintf(`"id":"%d","type":0,"name":"c%d"`, id, name)
	whole := fmt.Sprintf(`"id":"%d","channels":[{%s}],"roles":[],"members":[{%s}]`, guild, channel, member)
	of := map[string]string{
		"GUILD_CREATE":     whole,
		"GUILD_DELETE":     fmt.Sprintf(`"id":"%d"`, guild),
		"CHANNEL_CREATE":   channel,
		"CHANNEL_DELETE":   channel,
		"GUILD_MEMBER_ADD": member, "GUILD_MEMBER_UPDATE": member, "GUILD_MEMBER_REMOVE": member,
		"GUILD_ROLE_CREATE":  fmt.Sprintf(`"role":{"id":"%d","name":"r%d"}`, id, name),
		"GUILD_ROLE_DELETE":  fmt.Sprintf(`"role_id":"%d"`, id),
		"VOICE_STATE_UPDATE": fmt.Sprintf(`"user_id":"%d","channel_id":"%d"`, id, id),
		"MESSAGE_CREATE":     fmt.Sprintf(`"id":"%d","channel_id":"%d"`, 1000+name, id),
	}
	kind = rapid.SampledFrom(slices.Sorted(maps.Keys(of))).Draw(t, "kind")
	return kind, guild, fmt.Sprintf(`{"guild_id":"%d",%s}`, guild, of[kind])
}

// shownGuilds is what a new copy is told of the guilds.
func shownGuilds(c *cache.Cache) string {
	var all []byte
	c.HomeGuilds(func(guild discord.Snowflake, _ bool) bool {
		all = c.AppendGuildCreate(all, guild, cache.GuildView{Members: cache.AllMembers})
		return true
	})
	return string(all)
}

// TestGuildsAsTheyWere: at the watermark they equal a freeze that was taken there, also after a snapshot.
func TestGuildsAsTheyWere(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		b := workerBench(t, `,"retain_bytes":1000,"catch_up_bytes":16000`)
		b.must(offer(1, joe), identify(1), raise(1, CopyReady))
		were := map[uint64]*cache.Cache{b.bot().LastPos: b.bot().Cache().Freeze()}
		for range 70 {
			kind, guild, raw := change(rt)
			c := b.shard(shard0).C
			b.must(events(1, c, Event{S: c + 1, Type: kind, Guild: guild, Lane: guild, Raw: []byte(raw)}))
			were[b.bot().LastPos] = b.bot().Cache().Freeze()
			switch w := b.worker(); rapid.IntRange(0, 19).Draw(rt, "then") {
			case 17, 18:
				b.must(ack(1, rapid.Uint64Range(w.Read, b.bot().LastPos).Draw(rt, "read")))
			case 19:
				if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
					rt.Fatal(err)
				}
			}
			w := b.worker()
			past, ok := b.state.Past(b.bot(), w.Watermark())
			if !ok {
				rt.Fatalf("no guilds at %d", w.Watermark())
			}
			got, want := past.Cache(), were[w.Watermark()]
			if shownGuilds(got) != shownGuilds(want) || got.Digest() != want.Digest() {
				rt.Fatalf("at %d:\n%s\nwant\n%s", w.Watermark(), shownGuilds(got), shownGuilds(want))
			}
		}
	})
}

// TestWorkerGoesOnAfterARestore: the shards resume before the worker has started, and their events wait for it.
func TestWorkerGoesOnAfterARestore(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe), identify(1))
	b.messages(2)
	renewal := Renewal{Generation: 2, ClusterID: "c", KeepSessions: true, Members: []string{"joe"}}
	if r := b.Renew(renewal); r.Code != OK {
		t.Fatal(r)
	}
	b.must(&Up{Node: joe}, &Grant{Bot: testBot, Shard: shard0, Epoch: b.shard(shard0).Epoch, To: joe})
	sh := b.shard(shard0)
	b.must(events(sh.Epoch, sh.C, message(sh.C+1, 40)), offer(2, joe))
	from := b.do(identify(2))[0].Version
	if _, ok := b.state.Past(b.bot(), from); !ok || from != b.bot().LastPos-1 || b.worker().Lost != 2 {
		t.Errorf("the copy begins at %d of %d (%v): %+v", from, b.bot().LastPos, ok, b.worker())
	}
}

// TestAnswersOutlastAnAbsentWorker: the event that an answer belongs to may run again hours later.
func TestAnswersOutlastAnAbsentWorker(t *testing.T) {
	b := workerBench(t, "")
	b.must(offer(1, joe), identify(1), raise(1, CopyReady))
	b.messages(1)
	b.must(&RememberAnswers{Bot: testBot, Now: 2000, Answers: []Answer{{Name: "reply", Status: 200}}})
	later := events(1, b.shard(shard0).C, message(b.shard(shard0).C+1, 40))
	later.At += 10 * AnswerLife
	b.must(later)
	if _, kept := b.bot().Answer("reply", later.At); !kept {
		t.Error("the answer has expired while its event waits")
	}
	b.must(ack(1, b.bot().LastPos))
	if _, kept := b.bot().Answer("reply", later.At); kept {
		t.Error("the answer doesn't expire")
	}
}
