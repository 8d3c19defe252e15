package fsm

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
)

// gen draws commands that a cluster might propose in the state s, some of them
// too late or too early. Sessions are never reused, as with Discord.
type gen struct {
	t        *rapid.T
	sessions int
	requests uint64
	// favoursWorker makes most commands those of the worker. Otherwise hardly any log would get as far as parts.
	favoursWorker bool
}

func (g *gen) n(name string, lo, hi int) int { return rapid.IntRange(lo, hi).Draw(g.t, name) }

func (g *gen) node() NodeRef {
	return NodeRef{ID: rapid.SampledFrom([]string{"joe", "mike", "robert"}).Draw(g.t, "id"), Inc: uint64(g.n("inc", 1, 3))}
}

// begun draws the first entry of a log: nothing, or a bot that joe runs, with handlers and a
// timer that has fired.
func (g *gen) begun() []byte {
	if g.n("begun", 0, 1) == 0 {
		return EncodeBatch(nil)
	}
	var raws [][]byte
	for _, c := range []Command{
		&Init{ClusterID: "c"}, &Rules{N: KnownRules}, &Up{Node: joe},
		&Configure{Bot: testBot, Config: []byte(`{"max_attempts":2,"catch_up_bytes":1600,` + g.partsSetting() + `}`)},
		&Layout{Bot: testBot, Total: 2, From: 0, To: 1}, &Grant{Bot: testBot, Shard: shard0, To: joe}, &Grant{Bot: testBot, Shard: shard1, To: joe},
		&RegisterHandlers{Node: joe, Bots: []BotHandlers{{Bot: testBot, Handlers: []Interest{
			{Type: "MESSAGE_CREATE", Handlers: []string{"log", "ping"}}, {Type: EventTimer, Handlers: []string{"x", "y"}},
		}}}},
		&KVWrite{Bot: testBot, ID: 1 << 32, Change: KVChange{Key: TimerKey("x", "a"), Value: []byte("{}"), Expires: -5}},
	} {
		raws = append(raws, Encode(1, c))
	}
	return EncodeBatch(raws)
}

func (g *gen) near(v uint64) uint64 {
	return uint64(max(0, int64(v)+int64(rapid.SampledFrom([]int{0, 0, 0, 0, -1, 1}).Draw(g.t, "off"))))
}

func (g *gen) botName(s *State) string {
	return rapid.SampledFrom([]string{testBot, testBot, testBot, "two"}).Draw(g.t, "bot")
}

func (g *gen) command(s *State) Command {
	if b := s.bots[testBot]; b != nil && g.favoursWorker && g.n("worker", 0, 3) < 3 {
		return g.consumer(b)
	}
	b := s.bots[g.botName(s)]
	if b == nil || g.n("what", 0, 5) == 0 {
		return g.rare(s)
	}
	sh := b.shards[ShardKey{Layout: max(2, b.Layout), Index: uint32(g.n("shard", 0, 1))}]
	if sh == nil {
		return &Layout{Bot: b.Name, Total: max(2, b.Layout), From: 0, To: uint32(g.n("to", 0, 1))}
	}
	if g.n("sweep", 0, 9) == 0 {
		return &Sweep{Bot: b.Name, Step: g.near(b.Sweeps), Most: uint32(g.n("most", 0, 3))}
	}
	switch g.n("kind", 0, 18) {
	case 15, 16, 17, 18:
		return g.consumer(b)
	case 14:
		return g.client(b)
	case 13:
		return g.manual(b, sh)
	case 11, 12:
		return g.chore(b)
	case 0:
		if sh.AwaitsResume() && g.n("refused", 0, 1) == 1 {
			return &ReturnShard{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), To: g.node()}
		}
		return &Grant{
			Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), To: g.node(),
			Adopt: rapid.Bool().Draw(g.t, "adopt"), Why: Why(g.n("why", 0, 3)), From: sh.Owner,
		}
	case 1:
		return g.session(b, sh)
	case 2, 3, 4:
		if g.n("part", 0, 5) == 0 {
			c := &Events{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: sh.SID, Prev: sh.C, Evs: []Event{message(sh.C+1, 40)}}
			return rapid.SampledFrom(cut(s.Generation, c)).Draw(g.t, "which")
		}
		return g.events(b, sh)
	case 5:
		if g.n("succession", 0, 1) == 0 {
			return g.succession(b, sh)
		}
		return g.permit(b, sh)
	case 6:
		to := rapid.SampledFrom([]string{"joe", "mike", "robert", "", "zoe"}).Draw(g.t, "pin")
		return &Pin{Bot: b.Name, Rev: g.near(b.PinRev), To: to, Why: Why(g.n("why", 0, 3)), Layout: 2, Shards: []uint32{0, 1}[:g.n("shards", 0, 2)]}
	default:
		return g.entry(b, sh)
	}
}

func (g *gen) rare(s *State) Command {
	bot := g.botName(s)
	switch g.n("rare", 0, 27) {
	case 27:
		g.requests++
		failed := errorAt("site", fmt.Sprint(g.n("cause", 0, 7)), ann, int64(g.n("at", 0, 3))*1000)
		if release := g.n("release", 0, 2); release > 0 {
			failed.ByRelease = []ReleaseUsers{{uint64(release), failed.Users, failed.Last}}
		}
		return &ReportErrors{Bot: bot, ID: g.requests, Erased: g.near(s.LastErasure()), Groups: ErrorList{failed}}
	case 26:
		return &ExpireEvents{Bot: bot, Before: int64(g.n("before", 0, 3)) * 1000}
	case 25:
		return &Erased{Node: rapid.SampledFrom([]string{"joe", ""}).Draw(g.t, "by"), N: g.near(s.Scanned())}
	case 24:
		subject := rapid.SampledFrom([]Subject{{User: 7}, {Guild: 40}, {}}).Draw(g.t, "subject")
		return &Erase{N: g.near(s.LastErasure() + 1), Subject: subject, At: int64(g.n("at", 0, 1))}
	case 23:
		if b := s.bots[bot]; b != nil {
			return &RemoveBot{Bot: bot, Rev: g.near(b.ConfigRev)}
		}
		return &RemoveBot{Bot: bot}
	case 20:
		return &Rules{N: uint64(g.n("rules", 1, KnownRules))}
	case 19:
		return &StateHash{HashPoint{Index: g.near(s.agreed.Index + 1), Digest: Digest{Lo: uint64(g.n("digest", 0, 3))}}}
	case 21, 22:
		return g.tokens(s)
	case 15, 16, 17, 18:
		return g.trust(s)
	case 10, 11:
		return &RegisterHandlers{Node: g.node(), Bots: []BotHandlers{{Bot: testBot, Handlers: []Interest{
			{Type: "MESSAGE_CREATE", Handlers: []string{"log", "ping", "new"}[g.n("from", 0, 2):]}, {Type: EventTimer, Handlers: []string{"x"}},
		}}}}
	case 0:
		return &Down{Node: g.node()}
	case 1:
		return &Forget{ID: g.node().ID}
	case 2:
		return &Drain{ID: g.node().ID, On: rapid.Bool().Draw(g.t, "on")}
	case 3:
		return &Renew{Generation: g.near(s.Generation), KeepSessions: rapid.Bool().Draw(g.t, "keep")}
	case 4, 5:
		rev := s.AddRev(bot)
		if b := s.bots[bot]; b != nil {
			rev = g.near(b.ConfigRev)
		}
		return &Configure{Bot: bot, Rev: rev, Config: fmt.Appendf(nil,
			`{"retain_bytes":%d,"catch_up_bytes":1600,"max_attempts":3,"intents":%d,"presence":{"x":%d},`+
				g.partsSetting()+`,`+
				`"caches":{"messages":{"mode":"bounded","max_count":%d,"filter":%q}}}`,
			rapid.SampledFrom([]int{0, 600, 1 << 20}).Draw(g.t, "retain"), g.n("intents", 0, 1), g.n("presence", 0, 1), g.n("messages", 1, 3),
			rapid.SampledFrom([]string{"", "id > 3", "author.bot == false"}).Draw(g.t, "filter"))}
	case 6, 7:
		in := &Interests{Bot: bot, List: []Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"log", "ping"}[:g.n("handlers", 0, 2)]}, {Type: "GUILD_DELETE", Handlers: []string{"bye"}}}}
		if b := s.bots[bot]; b != nil {
			in.Rev = g.near(b.InterestsRev)
		}
		return in
	case 8:
		return &Budget{Bot: bot, Budget: IdentifyBudget{Remaining: g.n("left", 0, 20), Limit: 20}}
	case 9:
		return &Enlist{Node: g.node()}
	default:
		return &Up{Node: g.node(), Weight: uint32(g.n("weight", 0, 2)), MaxShards: uint32(g.n("most", 0, 2))}
	}
}

func (g *gen) session(b *Bot, sh *Shard) Command {
	if sh.SID != "" && g.n("again", 0, 2) == 0 {
		return &Reidentify{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: sh.SID}
	}
	if sh.SID != "" && g.n("lost", 0, 1) == 0 {
		return &Lost{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: sh.SID}
	}
	g.sessions++
	return &Ready{
		Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: fmt.Sprintf("s%d", g.sessions), S: 1, After: g.near(sh.Sessions),
		Intents: uint64(g.n("intents", 0, 1)),
		Raw:     fmt.Appendf(nil, `{"user":{"id":"9"},"application":{"id":"9"},"guilds":[{"id":"%d","unavailable":true}]}`, g.n("guild", 1, 3)),
	}
}

// succession draws what has another session take over from a shard's.
func (g *gen) succession(b *Bot, sh *Shard) Command {
	if g.n("grow", 0, 9) == 0 {
		return &Succession{Bot: b.Name, Rev: g.near(b.SuccessionRev), Total: 2 * b.Layout, On: g.n("on", 0, 3) > 0}
	}
	switch {
	case sh.AwaitsRepair && g.n("repair", 0, 2) == 0:
		guild := discord.Snowflake(g.n("guild", 1, 3))
		whole := fmt.Appendf(nil, `{"id":"%d","member_count":1}`, guild)
		return &Repair{
			Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), Session: g.near(sh.Sessions), C: int64(g.near(uint64(sh.C))),
			IsLast: g.n("last", 0, 1) == 0,
			Guilds: []Correction{rapid.SampledFrom([]Correction{
				{EventRepair, guild, cache.CountRepair(guild, 2)},
				{discord.EventGuildCreate, guild, whole}, {discord.EventGuildDelete, guild, whole},
			}).Draw(g.t, "correction")},
		}
	case g.n("count", 0, 9) == 0:
		return &CountMembers{Bot: b.Name, Guilds: []MemberCount{{discord.Snowflake(g.n("guild", 1, 3)), int64(g.n("members", 1, 3))}}}
	case !sh.Succession && sh.Owes > 0 && g.n("settle", 0, 2) == 0:
		return &Settle{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: sh.SID}
	case b.Successor(sh.Key) == ShardKey{} || b.Next == 0 && g.n("off", 0, 3) == 0:
		return &Succession{Bot: b.Name, Rev: g.near(b.SuccessionRev), Total: b.Layout, Shards: []uint32{sh.Key.Index}, On: !sh.Succession}
	}
	g.sessions++
	c := &Succeed{
		Bot: b.Name, Shard: sh.Key, To: b.Successor(sh.Key), Epoch: g.near(sh.Epoch), After: g.near(sh.Sessions), C: int64(g.near(uint64(sh.C))),
		SID: fmt.Sprintf("s%d", g.sessions), URL: "u", S: int64(g.n("s", 1, 5)), Unsure: g.n("unsure", 0, 2) == 0,
		AwaitsRepair: g.n("awaits repair", 0, 1) == 0,
	}
	owed := make(map[uint64]uint32)
	for range g.n("owed", 0, 3) {
		e := message(c.S+int64(g.n("next", 1, 4)), discord.Snowflake(g.n("guild", 1, 3)))
		owed[e.Fingerprint()]++
	}
	c.Owed = Owing(owed)
	return c
}

// trust draws what becomes of certificates and secrets.
func (g *gen) trust(s *State) Command {
	t := s.Trust()
	id, token := g.node().ID, rapid.SampledFrom([]string{"t1", "t2"}).Draw(g.t, "token")
	newest := max(t.Epoch, t.Next)
	switch g.n("trust", 0, 7) {
	case 0:
		return &InitCA{Node: id, Authority: Authority{Epoch: 1, Cert: []byte("c"), Key: []byte("k")}, NotAfter: 9}
	case 1:
		return &PutJoinToken{Rev: g.near(t.Rev), Token: JoinToken{ID: token, Hash: [32]byte{byte(g.n("hash", 1, 2))}, Expires: int64(g.n("expires", 0, 20))}, Now: int64(g.n("now", 0, 20))}
	case 2:
		return &DropJoinToken{ID: token}
	case 3, 4:
		return &Enrol{Token: token, Node: id, Enrolment: g.near(t.Enrolments + 1), Holds: newest, Cert: g.near(t.Epoch), NotAfter: 9, Now: int64(g.n("now", 0, 20))}
	case 5:
		return &Rotate{Rev: g.near(t.Rev), Authority: Authority{Epoch: t.Epoch + 1, Cert: []byte("n"), Key: []byte("k")}, Secret: SealedSecret{Epoch: t.Epoch + 1, Under: t.Epoch, Box: []byte("b")}}
	}
	m, _ := t.Member(id)
	return &ReportKeys{Node: id, Enrolment: g.near(m.Enrolment), Holds: g.near(newest), Cert: g.near(newest), NotAfter: int64(g.n("after", 0, 20))}
}

// tokens draws what becomes of admin tokens and of bots' sealed tokens.
func (g *gen) tokens(s *State) Command {
	name, hash := rapid.SampledFrom([]string{"a", "b"}).Draw(g.t, "name"), [32]byte{byte(g.n("hash", 1, 2))}
	switch g.n("tokens", 0, 2) {
	case 0:
		return &PutAdminToken{Rev: g.near(s.AdminTokens().Rev), Token: AdminToken{Name: name, Hash: hash, Right: AdminRight(g.n("right", 1, 3)), Expires: int64(g.n("expires", 0, 1))}}
	case 1:
		return &DropAdminToken{Name: name, Hash: hash}
	}
	return &SetBotToken{Bot: testBot, Rev: g.near(s.BotToken(testBot).Rev), Epoch: g.near(s.Trust().Epoch), Box: []byte("bx")[:g.n("box", 0, 2)]}
}

// client draws what the proxy does for its clients.
func (g *gen) client(b *Bot) Command {
	name, sid := rapid.SampledFrom([]string{"web", "bot"}).Draw(g.t, "key"), rapid.SampledFrom([]string{"c1", "c2"}).Draw(g.t, "sid")
	hash := [32]byte{byte(g.n("hash", 1, 2))}
	var attach uint64
	if cs, ok := b.ClientSession(sid); ok {
		attach = g.near(cs.Attach)
	}
	switch g.n("client", 0, 9) {
	case 9:
		return &BeginClient{Bot: b.Name, SID: sid, Attach: attach, Number: int64(g.n("number", 0, 3)), Pos: g.near(b.LastPos)}
	case 0, 1:
		return &PutClientKey{Bot: b.Name, Key: ClientKey{Name: name, Hash: hash, Rights: Rights(g.n("rights", 0, 7)), At: int64(g.n("at", 1, 3))}}
	case 2:
		return &DropClientKey{Bot: b.Name, Name: name, Hash: hash}
	case 3, 4:
		return &OpenClient{Bot: b.Name, Session: ClientSession{
			SID: sid, Key: name, Shard: uint32(g.n("of", 0, 2)), Shards: 2, Intents: uint64(g.n("intents", 0, 1<<10)),
			Node: g.node(), Until: int64(g.n("until", 0, 9)), Conn: uint64(g.n("conn", 1, 2)),
		}, Room: uint32(g.n("room", 0, 3)), Gaps: g.near(b.GapCount)}
	case 5:
		return &AttachClient{Bot: b.Name, SID: sid, Attach: attach, Conn: uint64(g.n("conn", 1, 2)), Seq: int64(g.n("seq", 0, 9)), Node: g.node(), Until: 9}
	case 6:
		return &TouchClient{Bot: b.Name, SID: sid, Attach: attach, Seq: int64(g.n("seq", 0, 9)), Through: int64(g.n("through", 0, 9)), Until: int64(g.n("until", 0, 9))}
	case 7:
		return &CloseClient{Bot: b.Name, SID: sid, Attach: attach}
	}
	return &ExpireClients{Bot: b.Name, Now: int64(g.n("now", 0, 9))}
}

// manual draws what an operator does to a shard by hand.
func (g *gen) manual(b *Bot, sh *Shard) Command {
	epoch := g.near(sh.Epoch)
	switch {
	case !sh.Parked:
		return &Disconnect{Bot: b.Name, Shard: sh.Key, Epoch: epoch}
	case g.n("import", 0, 1) == 0:
		guild := g.n("guild", 1, 3)
		return &Import{Bot: b.Name, Shard: sh.Key, Epoch: epoch, Evs: []Imported{
			{Type: "GUILD_CREATE", Raw: fmt.Appendf(nil, `{"id":"%d","name":"i","channels":[],"roles":[],"members":[]}`, guild)},
			{Type: "GUILD_MEMBERS_CHUNK", Raw: fmt.Appendf(nil, `{"guild_id":"%d","members":[{"user":{"id":"7"}}]}`, guild)},
		}}
	}
	c := &Connect{Bot: b.Name, Shard: sh.Key, Epoch: epoch, At: 5, Guilds: int64(g.n("guilds", 0, 3))}
	if g.n("to", 0, 1) == 0 {
		c.To = g.node()
	}
	switch g.n("session", 0, 2) {
	case 0:
		g.sessions++
		c.SID, c.URL, c.C = fmt.Sprintf("s%d", g.sessions), "u", int64(g.n("c", 1, 9))
	case 1:
		c.SID, c.URL, c.C = sh.SID, sh.URL, sh.C+int64(g.n("on", -1, 2))
	}
	return c
}

func (g *gen) events(b *Bot, sh *Shard) Command {
	c := &Events{
		Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: sh.SID, At: 5, Jump: g.n("jump", 0, 5) == 0,
		Prev: sh.C + int64(rapid.SampledFrom([]int{0, 0, 0, -2, 1}).Draw(g.t, "prev")),
	}
	next := c.Prev
	for range g.n("events", 1, 4) {
		next += int64(g.n("skip", 1, 2))
		guild := discord.Snowflake(g.n("guild", 1, 3))
		switch g.n("type", 0, 4) {
		case 0:
			raw := fmt.Appendf(nil, `{"id":"%d","name":"n","channels":[{"id":"%d","type":0}],"roles":[],"members":[]}`, guild, guild+10)
			c.Evs = append(c.Evs, Event{S: next, Type: "GUILD_CREATE", Guild: guild, Lane: guild, Raw: raw})
		default:
			c.Evs = append(c.Evs, message(next, guild))
		}
	}
	return c
}

func (g *gen) permit(b *Bot, sh *Shard) Command {
	last, held := b.Permit(0)
	if held && g.n("clear", 0, 1) == 0 {
		return &ReleasePermit{Bot: b.Name, Shard: last.Shard, Epoch: last.Epoch, Ask: last.Ask}
	}
	return &Permit{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), Ask: g.near(last.Ask + 1)}
}

// failed draws which handlers of an entry failed, or none, as before it runs
// alone.
func (g *gen) failed(e *Entry) (out []HandlerError) {
	for _, h := range e.Handlers {
		if g.n("failed", 0, 2) > 0 {
			out = append(out, HandlerError{Handler: h, Err: "e", Limit: uint32(g.n("limit", 0, 4))})
		}
	}
	return out
}

// chore draws a command of schedules, locks, presences and expiry.
func (g *gen) chore(b *Bot) Command {
	name := rapid.SampledFrom([]string{"x", "y"}).Draw(g.t, "name")
	switch g.n("chore", 0, 5) {
	case 5:
		return &Fire{Bot: b.Name, Function: name, Now: int64(g.n("now", 0, 20))}
	case 0:
		last, _ := b.LastTick(name)
		if g.n("rewind", 0, 3) == 0 {
			return &Rewind{Bot: b.Name, Name: name, From: last, To: last - int64(g.n("back", 0, 2))}
		}
		return &Tick{Bot: b.Name, Name: name, Due: last + int64(g.n("due", 0, 2)), At: 5, Quiet: g.n("quiet", 0, 3) == 0}
	case 1:
		return &Lock{Bot: b.Name, Name: name, Node: g.node()}
	case 2:
		l, _ := b.LockHolder(name)
		return &Unlock{Bot: b.Name, Name: name, Fence: g.near(l.Fence)}
	case 3:
		return &Presence{Bot: b.Name, Rev: g.near(b.PresenceRev()), Shard: rapid.SampledFrom([]uint32{0, 1, 7, AllShards}).Draw(g.t, "at"), Raw: []byte("{}")}
	default:
		return &Expire{Bot: b.Name, Now: int64(g.n("now", 0, 20))}
	}
}

// entry draws a command about an entry of the shard, or about the store.
func (g *gen) entry(b *Bot, sh *Shard) Command {
	key := rapid.SampledFrom([]string{"a", "b"}).Draw(g.t, "key")
	item, _ := b.KVGet(key)
	change := KVChange{Key: key, Value: []byte{byte(g.n("value", 0, 255))}, Delete: g.n("delete", 0, 3) == 0, Expires: int64(g.n("expires", 0, 20) * g.n("does", 0, 1))}
	if g.n("adds", 0, 3) == 0 {
		change = KVChange{Key: "n", Add: int64(g.n("add", -3, 3))}
	}
	if g.n("prefix", 0, 9) == 0 {
		change = KVChange{Key: key, DeletePrefix: true}
	}
	if g.n("timer", 0, 3) == 0 {
		change = KVChange{Key: TimerKey(rapid.SampledFrom([]string{"x", "y"}).Draw(g.t, "function"), key), Value: change.Value, Delete: change.Delete, Expires: int64(g.n("due", -5, 20))}
	}
	if b.DeadCount() > 0 && g.n("dead", 0, 2) == 0 {
		return &ResolveDeadLetter{Bot: b.Name, Pos: b.DeadLetters()[0].Entry.Pos, Retry: g.n("retry", 0, 2) > 0}
	}
	e := sh.Oldest()
	if g.n("remember", 0, 4) == 0 {
		return g.remember(b, e, key)
	}
	if e == nil || g.n("write", 0, 5) == 0 {
		g.requests++
		if g.n("batch", 0, 3) == 0 {
			return &KVBatch{Bot: b.Name, ID: g.requests, Changes: []KVChange{change, {Key: "batched", Value: []byte("1")}}}
		}
		if g.n("also", 0, 5) == 0 {
			return &KVWrite{Bot: b.Name, ID: g.requests, Conditional: true, Change: KVChange{Key: "batched", Value: []byte("1")}, Also: []KVChange{change}}
		}
		return &KVWrite{Bot: b.Name, ID: g.requests, Conditional: rapid.Bool().Draw(g.t, "if"), IfVersion: g.near(item.Version), Change: change}
	}
	runner := e.Runner
	if g.n("stranger", 0, 5) == 0 {
		runner = g.node()
	}
	if g.n("yield", 0, 7) == 0 {
		return &Yield{Bot: b.Name, Shard: sh.Key, Pos: e.Pos, Runner: runner, Attempts: e.Attempts, Retries: e.Retries}
	}
	if g.n("fail", 0, 2) == 0 {
		return &Fail{Bot: b.Name, Shard: sh.Key, Pos: e.Pos, Runner: runner, Attempts: e.Attempts, Retries: uint32(g.near(uint64(e.Retries))), Alone: g.n("alone", 0, 2) == 0, Failed: g.failed(e)}
	}
	return &Done{
		Bot: b.Name, Shard: sh.Key, Pos: e.Pos, Handler: rapid.SampledFrom(append([]string{"log", "ping"}, e.Handlers...)).Draw(g.t, "handler"),
		Runner: runner, Reads: []KVRead{{Key: key, Version: g.near(item.Version)}}, Ranges: g.ranges(b), Writes: []KVChange{change},
	}
}

// remember draws an answer for an entry, which may be nil.
func (g *gen) remember(b *Bot, e *Entry, name string) *RememberAnswers {
	objects := rapid.SampledFrom([]string{"", "/channels/1", "/channels/2"})
	c := &RememberAnswers{
		Bot: b.Name, Now: int64(g.n("now", 0, 3)) * AnswerLife / 2, Deleted: objects.Draw(g.t, "deleted"),
		Answers: []Answer{{Name: name, Status: 200 * g.n("known", 0, 1), Object: objects.Draw(g.t, "object")}},
	}
	if e != nil {
		c.Pos = g.near(e.Pos)
	}
	return c
}

// ranges draws a listing of the store that is current, or one that is not.
func (g *gen) ranges(b *Bot) []KVRange {
	if g.n("lists", 0, 2) > 0 {
		return nil
	}
	var sum RangeSum
	for key, item := range b.KVScan("", "") {
		sum.Add(key, g.near(item.Version))
	}
	return []KVRange{{Sum: sum.Sum(), From: rapid.SampledFrom([]string{"", "a"}).Draw(g.t, "from")}}
}

// interruption draws a command about the events that a copy may begin, or has left unanswered.
func (g *gen) interruption(b *Bot, ref ConsumerRef, cp Copy) Command {
	awaited := AwaitedAnswers{Seq: cp.Awaited().Seq + 1, Interactions: []AwaitedAnswer{NewAwaitedAnswer(1, 9, "t")}}
	awaited.Interrupted = []uint64{b.LastPos}
	ending := Ending{Interrupted: 2, Blameless: cp.ID%2 == 0, IsLost: cp.ID%4 == 0}
	return rapid.SampledFrom([]Command{
		&Allow{ConsumerRef: ref, ID: cp.ID, Allowance: Allowance{Seq: cp.Allowance.Seq + 1, UpTo: b.LastPos}},
		&Ack{ConsumerRef: ref, ID: cp.ID, Progress: Progress{Read: b.LastPos}, Awaited: awaited},
		&UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyStopping, Why: "killed", Ending: ending},
	}).Draw(g.t, "interruption")
}

// consumer draws what becomes of a worker's copies. Mostly it is the next step of one.
func (g *gen) consumer(b *Bot) Command {
	ref := ConsumerRef{Bot: b.Name, Consumer: WorkerConsumer}
	if b.HasParts() {
		ref.Consumer = b.ofWorker[g.n("consumer", 0, len(b.ofWorker)-1)].Name
	}
	c, _ := b.Consumer(ref.Consumer)
	if active, _ := c.Active(); g.n("parts", 0, 7) == 7 || (active.IsManager && g.n("manages", 0, 1) == 1) {
		return g.part(b)
	}
	if len(c.Copies) == 0 || g.n("offer", 0, 4) == 0 {
		return &Offer{ConsumerRef: ref, Copy: g.offeredCopy(), Running: g.n("running", 0, 3) == 3 && !c.IsPart()}
	}
	cp := rapid.SampledFrom(c.Copies).Draw(g.t, "copy")
	switch what := g.n("step", 0, 19); {
	case what > 14:
		return g.files(b, cp)
	case what == 14:
		return rapid.SampledFrom([]Command{
			&DescribeCopy{ConsumerRef: ref, ID: cp.ID, Handover: "a port", Lingers: "a menu", Defers: true},
			&EndLingering{ConsumerRef: ref, ID: cp.ID},
			&JudgeCanary{ConsumerRef: ref, ID: cp.ID, Failure: "failure"[:cp.ID%2]},
			&ReportUse{ConsumerRef: ref, ID: cp.ID, Version: c.Version, For: "a menu", Until: 9},
			&ReportUse{ConsumerRef: ref, ID: cp.ID, Version: c.Version, Left: 9},
			&ReportFindings{ConsumerRef: ref, ID: cp.ID, Findings: Findings{StateFile: "/a", Job: "runs a timer"}},
			&StopWorker{Bot: ref.Bot, Rev: c.Stop.Rev, StopOptions: StopOptions{Notice: "a", DropsEvents: cp.ID%2 == 0}},
			&ResumeWorker{Bot: ref.Bot, Rev: c.Stop.Rev},
			&AddHistory{Bot: ref.Bot, Command: cp.ID, History: deferral.OpenedModal},
			&PutDeferral{Bot: ref.Bot, Name: DeferralName("t"), Record: deferral.Record{
				Type: deferral.Deferred, Outcome: deferral.Accepted, Stub: 7,
			}},
		}).Draw(g.t, "conversation")
	case what == 13 && g.n("allows", 0, 2) > 0:
		return g.interruption(b, ref, cp)
	case what == 13:
		return &ReportHazard{ConsumerRef: ref, ID: cp.ID, Hazard: Hazard{HazardLevel(g.n("level", 0, 2)), "a file"}}
	case what == 12:
		return &DropConsumer{ref}
	case what == 11:
		restart := RestartConsumer{ConsumerRef: ref, Version: g.near(c.Version + 1),
			Wait: WaitLimit(g.n("wait", -1, 1))}
		if scheduled := int64(g.n("scheduled", -2, 2)); scheduled >= 0 {
			return &RestartBySetting{AutoRestart{Copy: cp.ID, At: 1, Scheduled: scheduled, Why: "why", InARow: 2},
				restart}
		}
		return &restart
	case what == 10:
		return &Leave{ConsumerRef: ref, Supervisor: cp.Supervisor}
	case what >= 8:
		return &UpdateCopy{
			ConsumerRef: ref, ID: cp.ID, State: CopyState(g.n("state", 4, 6)),
			Why:    []string{"", "crash"}[g.n("why", 0, 1)],
			Failed: g.n("failed", 0, 1) == 1, Suspects: []uint64{c.Watermark() + 1},
		}
	case cp.State == CopyStarting && b.Config.WorkerParts == PartsOfManager:
		return &UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyReady, IsManager: !c.IsPart()}
	case cp.Intents == 0:
		return &BeginCopy{ConsumerRef: ref, ID: cp.ID, Intents: uint64(discord.IntentsDefault), Now: 5}
	case cp.State == CopyStarting:
		return &UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyReady}
	}
	ack := &Ack{ConsumerRef: ref, ID: cp.ID, CaughtUp: g.n("caught up", 0, 1) == 1, Last: g.n("last", 0, 3) == 3}
	ack.Read, ack.Counters.Late = g.near(b.LastPos), uint64(g.n("late", 0, 2))
	ack.Runs = Runs{Ended: uint64(g.n("ended", 0, 2)), Failed: uint64(g.n("failed", 0, 1))}
	for pos := c.Watermark() + 1; pos <= ack.Read; pos++ {
		if g.n("open", 0, 2) == 2 {
			ack.Open = append(ack.Open, OpenEvent{Pos: pos, Answered: g.n("answered", 0, 1) == 1})
		}
	}
	return ack
}

func (g *gen) offeredCopy() Copy {
	g.requests++
	return Copy{
		ID: g.requests, Node: rapid.SampledFrom([]NodeRef{joe, joe, mike}).Draw(g.t, "node"), Where: "here",
		Supervisor: uint64(g.n("supervisor", 1, 2)), WantsStandby: g.n("standby", 0, 1) == 1,
		Exclusive: g.n("alone", 0, 5) == 5,
	}
}

// partsSetting draws the member worker_parts of a configuration.
func (g *gen) partsSetting() string {
	value := rapid.SampledFrom([]string{"", "", PartsOfManager, "2", "2/3"}).Draw(g.t, "worker_parts")
	return fmt.Sprintf(`"worker_parts":%q`, value)
}

// part draws what creates a part: a manager's launch, a child, or the offer of a supervisor that has its own shards.
func (g *gen) part(b *Bot) Command {
	total := g.n("total", 1, 3)
	shards := ShardList{Total: total, IDs: []int{g.n("id", 0, total-1)}}
	main, _ := b.Consumer(WorkerConsumer)
	if manager, _ := main.Active(); manager.IsManager && g.n("launches", 0, 3) < 3 {
		g.requests++
		return &LaunchPart{
			Bot: b.Name, Manager: manager.ID, Seq: g.requests, Shards: shards,
			Launch: []string{"a", "b", ""}[g.n("launch", 0, 2)], Replaces: g.n("replaces", 0, 3) == 3,
		}
	}
	offer := &Offer{ConsumerRef: ConsumerRef{b.Name, PartConsumer(shards)}, Copy: g.offeredCopy(), Shards: shards}
	if parent := main.find(hasBeenStarted); parent != nil && g.n("child", 0, 3) < 3 {
		offer.Parent = parent.ID
		offer.Copy.Node = parent.Node
		offer.Copy.Supervisor = parent.Supervisor
	}
	return offer
}

// files draws what becomes of a worker's files and releases.
func (g *gen) files(b *Bot, cp Copy) Command {
	g.requests++
	to := Target(g.n("target", 0, 2))
	base, rev := b.Base(to)
	head := WriteFiles{Bot: b.Name, To: to, Rev: g.near(rev), ID: g.requests, Claim: b.Files.Claim, Paths: dataPaths}
	head.Wait = WaitLimit(g.n("wait", -1, 1))
	head.Migrate = "migrate"[:g.n("migrate", 0, 1)]
	head.Release = []ReleaseInfo{{}, {Command: []string{"node", "a.js"}}, {Reinstall: 7}}[g.n("additions", 0, 2)]
	next, _ := b.Releases.Get(b.Releases.Next)
	exec := ExecRef{b.Name, g.requests, cp.Node}
	if execs := b.Execs(); len(execs) > 0 {
		exec = ExecRef{b.Name, execs[0].ID, execs[0].Node}
	}
	return rapid.SampledFrom([]Command{
		&SetUpWorker{b.Name, WorkerSetup{Node: cp.Node, Supervisor: cp.Supervisor, Paths: dataPaths, AcceptsDeploys: true}},
		slices.Collect(head.Commands(base, filesOf("data/a", fmt.Sprint(g.requests))))[0],
		&ReportInstall{
			b.Name, cp.Node, next.Number, next.ID, Install{State: InstallState(g.n("install", 2, 4)), Seq: g.requests},
		},
		&ClaimFiles{b.Name, cp.Node, g.near(b.Files.Rev), cp.ID, []string{"", "large"}[g.n("large", 0, 1)]},
		&Rollback{b.Name, g.near(b.Releases.Rev), g.near(b.Releases.Previous)},
		&ResetFiles{b.Name, g.near(b.Files.Rev), g.n("forget", 0, 1) == 1},
		&ChangePaths{
			b.Name, b.Files.Wanted, []string{"data", "more"}[:g.n("paths", 0, 2)],
			b.Files.LeftOut.Wanted, []string{"data/a"}[:g.n("left out", 0, 1)],
		},
		&ReportFileLimits{b.Name, cp.Node, FileLimits{Private: []string{"more"}}},
		&CountSuperseded{ConsumerRef{b.Name, WorkerConsumer}, cp.ID, g.near(cp.Superseded + 1)},
		&ReportDiscord{cp.Node, g.n("lacking", 0, 1) == 1},
		&ReturnWorker{b.Name, RecentMoves{cp.Node, 1, 1}},
		&ReportPort{b.Name, cp.ID, 80},
		&PinLeader{g.near(2)},
		&AnnounceTransfer{g.near(2), RecentMoves{cp.Node, 1, 1}},
		&ReportDisk{b.Name, cp.Node, g.n("full", 0, 1) == 1},
		&ChangeEnv{b.Name, g.near(b.Env.Rev), []EnvVariable{{"A", "v", "ci", int64(g.requests)}}, nil, true, head.Wait},
		&ChangeEnv{Bot: b.Name, Rev: b.Env.Rev, Unset: []string{"A"}},
		&SetPlainNames{b.Name, g.near(b.Env.Rev), []string{"B", "A"}[:g.n("plain", 0, 2)]},
		&SetAlertWebhook{b.Name, g.near(b.AlertWebhook.Rev), "url"[:g.n("url", 0, 3)]},
		&SetHeartbeat{SetAlertWebhook{b.Name, g.near(b.Heartbeat.Rev), "url"[:g.n("url", 0, 3)]}},
		&AgeSavedFiles{b.Name, g.near(b.Files.LastSaved), int64(g.requests) * SavedFilesMS / 8, true},
		&NoteBackup{BackupMark{uint64(g.n("index", 0, 3)), 1, BackupPlace(g.n("place", 0, 2))}},
		&StartExec{exec, g.n("alone", 0, 1) == 1},
		&ExecInRelease{exec, g.near(b.Releases.Current)},
		&BeginMigration{exec},
		&EndExec{exec, "failure"[:g.n("failure", 0, 1)]},
		&ReportFolder{b.Name, cp.Node, Folder{"code", dataPaths}},
		&EndTrial{ConsumerRef{b.Name, WorkerConsumer}, cp.ID},
	}).Draw(g.t, "files")
}
