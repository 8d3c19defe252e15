package fsm

import (
	"fmt"
	"math/rand/v2"
	"reflect"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// gen draws commands that a cluster might propose in the state s, some of them
// too late or too early. Sessions are never reused, as with Discord.
type gen struct {
	// n draws a number from lo to hi, both included.
	n        func(name string, lo, hi int) int
	sessions int
	requests uint64
	// subject, if set, draws most commands. Otherwise hardly any log would get as far as a canary or a repair.
	subject func(*State, *Bot) Command
}

// shrinkingGen returns a generator for property tests, which shrink the log if they fail.
func shrinkingGen(t *rapid.T) *gen {
	return &gen{n: func(name string, lo, hi int) int { return rapid.IntRange(lo, hi).Draw(t, name) }}
}

// seededGen returns a generator that always gives the same log. Unlike rapid, it doesn't prefer small numbers, so it
// gets to the last cases of a switch as often as to the first.
func seededGen(seed uint64) *gen {
	random := rand.New(rand.NewPCG(seed, 0))
	return &gen{n: func(_ string, lo, hi int) int { return lo + random.IntN(hi-lo+1) }}
}

func (g *gen) flip(name string) bool { return g.n(name, 0, 1) == 1 }

func oneOf[T any](g *gen, name string, all []T) T { return all[g.n(name, 0, len(all)-1)] }

// node draws a process, often one that begun has brought up.
func (g *gen) node() NodeRef {
	if g.flip("first process") {
		return oneOf(g, "node", []NodeRef{joe, mike})
	}
	return NodeRef{ID: oneOf(g, "id", []string{"joe", "mike", "robert"}), Inc: uint64(g.n("inc", 1, 3))}
}

// chooseSubject draws what most commands of a log are about, if anything.
func (g *gen) chooseSubject() {
	ofShard := func(draw func(*Bot, *Shard) Command) func(*State, *Bot) Command {
		return func(s *State, b *Bot) Command {
			if b.firstShard() == nil {
				return g.rare(s)
			}
			sh := oneOf(g, "shard", b.sortedShards())
			if g.n("events", 0, 3) == 0 {
				return g.events(b, sh)
			}
			return draw(b, sh)
		}
	}
	worker := func(s *State, b *Bot) Command {
		if sh := b.firstShard(); sh != nil && g.n("events", 0, 9) == 9 {
			return g.events(b, sh)
		}
		return g.consumer(s, b)
	}
	parts := func(s *State, b *Bot) Command {
		if b.Config.WorkerParts == "" {
			return &Configure{Bot: b.Name, Rev: b.ConfigRev, Config: []byte(`{` + g.workerSettings() + `}`)}
		}
		return worker(s, b)
	}
	files := func(s *State, b *Bot) Command {
		if g.flip("files") {
			return worker(s, b)
		}
		return g.replicatedFiles(b)
	}
	erasure := func(s *State, b *Bot) Command {
		if g.n("erases", 0, 4) == 0 {
			return g.erase(s, b)
		}
		return ofShard(g.entry)(s, b)
	}
	g.subject = oneOf(g, "subject", []func(*State, *Bot) Command{
		nil, nil, nil, worker, worker, worker, parts, parts, files, files,
		func(s *State, _ *Bot) Command { return g.rare(s) },
		ofShard(func(b *Bot, _ *Shard) Command { return g.client(b) }),
		ofShard(g.succession), ofShard(g.entry), ofShard(g.move), ofShard(g.permit), erasure,
		func(s *State, _ *Bot) Command {
			return oneOf(g, "secrets", []func(*State) Command{g.trust, g.tokens})(s)
		},
		ofShard(func(b *Bot, sh *Shard) Command {
			if g.n("store", 0, 3) == 0 {
				return g.entry(b, sh)
			}
			return g.chore(b)
		}),
	})
}

// begun draws the first entry of a log. It has nothing, or a bot that joe runs, with handlers and a timer that has
// fired. That bot may have sessions and two nodes for its worker too.
func (g *gen) begun() []byte {
	stage := g.n("begun", 0, 15)
	if stage == 0 {
		return EncodeBatch(nil)
	}
	rules := uint64(KnownRules)
	if g.n("holds rules", 0, 7) == 7 {
		rules = uint64(g.n("rules", firstHeldRules, KnownRules-1))
	}
	cmds := []Command{
		&Init{ClusterID: "c"}, &Rules{N: rules}, &Up{Node: joe},
		&Configure{Bot: testBot, Config: []byte(`{"max_attempts":2,"caches":{"messages":{"mode":"on"}},` + g.workerSettings() + `}`)},
		&Layout{Bot: testBot, Total: 2, From: 0, To: 1},
		&Grant{Bot: testBot, Shard: shard0, To: joe}, &Grant{Bot: testBot, Shard: shard1, To: joe},
		&RegisterHandlers{Node: joe, Bots: []BotHandlers{{Bot: testBot, Handlers: []Interest{
			{Type: "MESSAGE_CREATE", Handlers: []string{"log", "ping"}}, {Type: EventTimer, Handlers: []string{"x", "y"}},
			{Type: "CHANNEL_UPDATE", Handlers: []string{"log"}}, {Type: "GUILD_CREATE", Handlers: []string{"log"}},
		}}}},
		&KVWrite{Bot: testBot, ID: 1 << 32, Change: KVChange{Key: TimerKey("x", "a"), Value: []byte("{}"), Expires: -5}},
	}
	if stage > 1 {
		ready := []byte(`{"user":{"id":"9"},"guilds":[]}`)
		paths := dataPaths[:g.n("paths", 0, 1)]
		cmds = append(cmds,
			&Up{Node: mike},
			&Budget{Bot: testBot, Budget: IdentifyBudget{Remaining: 1000, Limit: 1000}},
			&PutClientKey{Bot: testBot, Key: ClientKey{Name: "web", Hash: [32]byte{1}, Rights: RightEvents, At: 1}},
			&Ready{Bot: testBot, Shard: shard0, Epoch: 1, SID: "first", S: 1, Raw: ready},
			&Ready{Bot: testBot, Shard: shard1, Epoch: 1, SID: "second", S: 1, Raw: ready},
			&SetUpWorker{testBot, WorkerSetup{Node: joe, Supervisor: 1, Paths: paths, AcceptsDeploys: true}},
			&SetUpWorker{testBot, WorkerSetup{
				Node: mike, Supervisor: 2, Paths: paths, AcceptsDeploys: true,
				HasFiles: g.n("has files", 0, 3) == 3, NeedsRelease: g.n("needs release", 0, 3) == 3,
			}},
		)
	}
	var raws [][]byte
	for _, c := range cmds {
		raws = append(raws, Encode(1, c))
	}
	return EncodeBatch(raws)
}

// varied returns a copy of cmd in which some of the zero fields are set. That covers the many fields that the state
// only stores, so that they needn't be drawn one by one.
func (g *gen) varied(cmd Command) Command {
	_, copied, err := Decode(Encode(1, cmd))
	if err != nil {
		return cmd
	}
	g.vary(reflect.ValueOf(copied).Elem())
	return copied
}

func (g *gen) vary(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			g.vary(exposed(field))
		}
	case v.Kind() == reflect.Slice && v.Len() > 0:
		if v.Type() != reflect.TypeFor[[]byte]() {
			g.vary(v.Index(0))
		}
	case !v.IsZero() || g.n("vary", 0, 2) > 0: // it stays
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		g.vary(v.Index(0))
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(g.n("int", 1, 3)))
	case v.CanUint():
		v.SetUint(uint64(g.n("uint", 1, 3)))
	}
}

func (g *gen) near(v uint64) uint64 {
	return uint64(max(0, int64(v)+int64(oneOf(g, "off", []int{0, 0, 0, 0, -1, 1}))))
}

func (g *gen) botName(s *State) string {
	return oneOf(g, "bot", []string{testBot, testBot, testBot, "two"})
}

func (g *gen) command(s *State) Command {
	if b := s.bots[testBot]; b != nil && g.subject != nil && g.n("of the subject", 0, 15) < 15 {
		return g.subject(s, b)
	}
	b := s.bots[g.botName(s)]
	if b == nil || g.n("what", 0, 5) == 0 {
		return g.rare(s)
	}
	sh := b.shards[ShardKey{Layout: max(2, b.Layout), Index: uint32(g.n("shard", 0, 1))}]
	if sh == nil {
		return &Layout{Bot: b.Name, Total: max(2, b.Layout), From: 0, To: uint32(g.n("to", 0, 1))}
	}
	if g.n("sweep", 0, 9) == 0 || (b.Sweeping() && g.flip("goes on")) {
		return &Sweep{Bot: b.Name, Step: g.near(b.Sweeps), Most: uint32(g.n("most", 0, 3))}
	}
	switch g.n("kind", 0, 18) {
	case 15, 16, 17, 18:
		return g.consumer(s, b)
	case 14:
		return g.client(b)
	case 13:
		return g.manual(b, sh)
	case 11, 12:
		return g.chore(b)
	case 0:
		return g.move(b, sh)
	case 1:
		return g.session(b, sh)
	case 2, 3, 4:
		if g.n("part", 0, 5) == 0 {
			c := &Events{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), SID: sh.SID, Prev: sh.C, Evs: []Event{message(sh.C+1, 40)}}
			return oneOf(g, "which", cut(s.Generation, c))
		}
		return g.events(b, sh)
	case 5:
		if g.n("succession", 0, 1) == 0 {
			return g.succession(b, sh)
		}
		return g.permit(b, sh)
	case 6:
		to := oneOf(g, "pin", []string{"joe", "mike", "robert", "", "zoe"})
		return &Pin{Bot: b.Name, Rev: g.near(b.PinRev), To: to, Why: Why(g.n("why", 0, 3)), Layout: 2, Shards: []uint32{0, 1}[:g.n("shards", 0, 2)]}
	default:
		return g.entry(b, sh)
	}
}

func (g *gen) rare(s *State) Command {
	bot := g.botName(s)
	switch g.n("rare", 0, 29) {
	case 29:
		return &Init{ClusterID: "c"}
	case 28:
		return &HoldBots{Why: "why"[:g.n("hold", 0, 1)]}
	case 27:
		g.requests++
		failed := errorAt("site", fmt.Sprint(g.n("cause", 0, 7)), ann, int64(g.n("at", 0, 3))*1000)
		g.vary(reflect.ValueOf(failed).Elem())
		if release := g.n("release", 0, 2); release > 0 {
			failed.ByRelease = []ReleaseUsers{{uint64(release), failed.Users, failed.Last}}
		}
		return &ReportErrors{Bot: bot, ID: g.requests, Erased: g.near(s.LastErasure()), Groups: ErrorList{failed}}
	case 26:
		return &ExpireEvents{Bot: bot, Before: int64(g.n("before", 0, 3)) * 1000}
	case 25:
		return &Erased{Node: oneOf(g, "by", []string{"joe", ""}), N: g.near(s.Scanned())}
	case 24:
		return g.erase(s, s.bots[bot])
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
		if g.flip("slow disk") {
			return &ReportSlowDisk{Node: g.node(), IsSlow: g.flip("on")}
		}
		if g.flip("outdated") {
			return &MarkOutdated{ID: g.node().ID, On: g.flip("on")}
		}
		return &Drain{ID: g.node().ID, On: g.flip("on")}
	case 3:
		return &Renew{Generation: g.near(s.Generation), KeepSessions: g.flip("keep")}
	case 4, 5:
		rev := s.AddRev(bot)
		if b := s.bots[bot]; b != nil {
			rev = g.near(b.ConfigRev)
		}
		return &Configure{Bot: bot, Rev: rev, Config: fmt.Appendf(nil,
			`{"retain_bytes":%d,"max_attempts":3,"intents":%d,"presence":{"x":%d},`+
				g.workerSettings()+`,`+
				`"caches":{"messages":{"mode":"bounded","max_count":%d,"max_bytes":9000,"filter":%q}}}`,
			oneOf(g, "retain", []int{0, 600, 1 << 20}), g.n("intents", 0, 1), g.n("presence", 0, 1), g.n("messages", 1, 3),
			oneOf(g, "filter", []string{"", "id > 3", "author.bot == false", "pinned != true", `content != "x"`}))}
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

// erase draws an erasure, or the next step of one in b, which may be nil.
func (g *gen) erase(s *State, b *Bot) Command {
	if b != nil && b.Sweeping() && g.n("goes on", 0, 7) > 0 {
		return &Sweep{Bot: b.Name, Step: b.Sweeps, Most: uint32(g.n("most", 1, 9))}
	}
	subject := oneOf(g, "subject", []Subject{{User: 7}, {Guild: 1}, {Guild: 2}, {Guild: 3}, {}})
	return &Erase{N: g.near(s.LastErasure() + 1), Subject: subject, At: int64(g.n("at", 0, 1))}
}

// move draws a change of a shard's owner.
func (g *gen) move(b *Bot, sh *Shard) Command {
	if sh.AwaitsResume() && g.n("refused", 0, 1) == 1 {
		return &ReturnShard{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), To: sh.From}
	}
	return &Grant{
		Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), To: g.node(),
		Adopt: g.flip("adopt"), Why: Why(g.n("why", 0, 3)), From: sh.Owner,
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
	if b.Layout < 8 && g.n("grow", 0, 19) == 0 {
		return &Succession{Bot: b.Name, Rev: g.near(b.SuccessionRev), Total: 2 * b.Layout, On: g.n("on", 0, 3) > 0}
	}
	switch {
	case sh.AwaitsRepair && g.flip("repair"):
		guild := discord.Snowflake(g.n("guild", 1, 3))
		whole := fmt.Appendf(nil, `{"id":"%d","member_count":1}`, guild)
		return &Repair{
			Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), Session: g.near(sh.Sessions), C: int64(g.near(uint64(sh.C))),
			IsLast: g.n("last", 0, 1) == 0,
			Guilds: []Correction{oneOf(g, "correction", []Correction{
				{EventRepair, guild, cache.CountRepair(guild, 2)},
				{discord.EventGuildCreate, guild, whole}, {discord.EventGuildDelete, guild, whole},
			})},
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
	id, token := g.node().ID, oneOf(g, "token", []string{"t1", "t2"})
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
	name, hash := oneOf(g, "name", []string{"a", "b"}), [32]byte{byte(g.n("hash", 1, 2))}
	switch g.n("tokens", 0, 3) {
	case 3:
		return &EndLogin{ID: uint64(g.n("login", 1, 3)), At: int64(g.n("at", 0, 9)), Until: int64(g.n("until", 0, 9))}
	case 0:
		return &PutAdminToken{Rev: g.near(s.AdminTokens().Rev), Token: AdminToken{Name: name, Hash: hash, Right: AdminRight(g.n("right", 1, 3)), At: 5, Expires: int64(g.n("expires", 0, 1))}}
	case 1:
		return &DropAdminToken{Name: name, Hash: hash}
	}
	return &SetBotToken{Bot: testBot, Rev: g.near(s.BotToken(testBot).Rev), Epoch: g.near(s.Trust().Epoch), Box: []byte("bx")[:g.n("box", 0, 2)]}
}

// client draws what the proxy does for its clients.
func (g *gen) client(b *Bot) Command {
	name, sid := oneOf(g, "key", []string{"web", "bot"}), oneOf(g, "sid", []string{"c1", "c2"})
	hash := [32]byte{byte(g.n("hash", 1, 2))}
	var attach uint64
	if cs, ok := b.ClientSession(sid); ok {
		attach = g.near(cs.Attach)
	}
	switch g.n("client", 0, 9) {
	case 9:
		return &BeginClient{Bot: b.Name, SID: sid, Attach: attach, Number: int64(g.n("number", 0, 3)), Pos: g.near(b.LastPos)}
	case 0:
		g.requests++ // a key that was dropped comes back only with a later time
		return &PutClientKey{Bot: b.Name, Key: ClientKey{Name: name, Hash: hash, Rights: oneOf(g, "rights", []Rights{RightEvents, RightEvents | RightREST, Rights(g.n("rights", 0, 7))}), At: int64(g.near(g.requests))}}
	case 2:
		return &DropClientKey{Bot: b.Name, Name: name, Hash: hash}
	case 1, 3, 4:
		return &OpenClient{Bot: b.Name, Session: ClientSession{
			SID: sid, Key: name, Shard: uint32(g.n("of", 0, 2)), Shards: 2, Intents: uint64(g.n("intents", 0, 1<<10)),
			Node: g.node(), Until: int64(g.n("until", 0, 9)), Conn: uint64(g.n("conn", 1, 2)),
		}, Room: uint32(g.n("room", 0, 3)), Gaps: g.near(b.OpenMark())}
	case 5:
		return &AttachClient{Bot: b.Name, SID: sid, Attach: attach, Conn: uint64(g.n("conn", 1, 2)), Seq: int64(g.n("seq", 0, 9)), Node: g.node(), Until: 9}
	case 6:
		return &TouchClient{Bot: b.Name, SID: sid, Attach: attach, Seq: int64(g.n("seq", 0, 9)), Through: int64(g.near(b.LastPos)), Until: int64(g.n("until", 0, 9))}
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
		Prev: sh.C + int64(oneOf(g, "prev", []int{0, 0, 0, -2, 1})),
	}
	next := c.Prev
	for range g.n("events", 1, 4) {
		next += int64(g.n("skip", 1, 2))
		guild := discord.Snowflake(g.n("guild", 1, 3))
		c.Evs = append(c.Evs, g.event(next, guild))
	}
	return c
}

func (g *gen) event(s int64, guild discord.Snowflake) Event {
	event := func(name, format string) Event {
		raw := fmt.Appendf(nil, format, uint64(guild), uint64(guild+1), s)
		return Event{S: s, Type: name, Guild: guild, Lane: guild, Raw: raw, Slices: cache.Slice(raw).Slices}
	}
	switch g.n("type", 0, 11) {
	case 0, 1:
		return event("GUILD_CREATE", `{"id":"%d","channels":[{"id":"%d","type":0}],"name":"%d","roles":[],"members":[]}`)
	case 8:
		return event("CHANNEL_UPDATE", `{"guild_id":"%d","id":"%d","type":0,"name":"%d"}`)
	case 9:
		return event("INTERACTION_CREATE", `{"guild_id":"%d","channel_id":"%d","id":"%d","application_id":"9","token":"t%[3]d"}`)
	case 10:
		return event("GUILD_MEMBERS_CHUNK",
			`{"guild_id":"%d","members":[{"user":{"id":"%d"}}],"chunk_index":0,"chunk_count":2,"nonce":"`+cache.VerifyNonce+`%d"}`)
	case 11:
		return event("MESSAGE_CREATE", `{"guild_id":"%d","channel_id":"%d","id":"%d","author":{"id":"7"}}`)
	}
	return message(s, guild)
}

func (g *gen) permit(b *Bot, sh *Shard) Command {
	if g.n("session", 0, 3) == 3 { // only a shard without a session gets a permit
		return g.session(b, sh)
	}
	last, held := b.Permit(0)
	if held && g.n("clear", 0, 1) == 0 {
		return &ReleasePermit{Bot: b.Name, Shard: last.Shard, Epoch: last.Epoch, Ask: last.Ask}
	}
	if !held && last.Shard.Layout > 0 && g.n("forget", 0, 3) == 0 {
		return &ForgetPermit{ReleasePermit{Bot: b.Name, Shard: last.Shard, Epoch: last.Epoch, Ask: last.Ask}}
	}
	return &Permit{Bot: b.Name, Shard: sh.Key, Epoch: g.near(sh.Epoch), Ask: g.near(last.Ask + 1)}
}

// failed draws which handlers of an entry failed, or none, as before it runs
// alone.
func (g *gen) failed(e *Entry) (out []HandlerError) {
	for _, h := range e.Handlers {
		if g.n("failed", 0, 2) > 0 {
			out = append(out, HandlerError{Handler: h, Err: oneOf(g, "error", []string{"e", RefusedMark}), Limit: uint32(g.n("limit", 0, 4))})
		}
	}
	return out
}

// chore draws a command of schedules, locks, presences and expiry.
func (g *gen) chore(b *Bot) Command {
	name := oneOf(g, "name", []string{"x", "y"})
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
		return &Presence{Bot: b.Name, Rev: g.near(b.PresenceRev()), Shard: oneOf(g, "at", []uint32{0, 1, 7, AllShards}), Raw: []byte("{}")}
	default:
		return &Expire{Bot: b.Name, Now: int64(g.n("now", 0, 20))}
	}
}

// entry draws a command about an entry of the shard, or about the store.
func (g *gen) entry(b *Bot, sh *Shard) Command {
	key := oneOf(g, "key", []string{"a", "b"})
	item, _ := b.KVGet(key)
	change := KVChange{Key: key, Value: []byte{byte(g.n("value", 0, 255))}, Delete: g.n("delete", 0, 3) == 0, Expires: int64(g.n("expires", 0, 20) * g.n("does", 0, 1))}
	if g.n("adds", 0, 3) == 0 {
		change = KVChange{Key: "n", Add: int64(g.n("add", -3, 3))}
	}
	if g.n("score", 0, 9) == 0 {
		change = KVChange{Key: RankingKey("r", uint64(g.n("member", 1, 3))), Add: int64(g.n("add", 1, 3))}
	}
	if g.n("prefix", 0, 9) == 0 {
		change = KVChange{Key: key, DeletePrefix: true}
	}
	if g.n("timer", 0, 3) == 0 {
		change = KVChange{Key: TimerKey(oneOf(g, "function", []string{"x", "y"}), key), Value: change.Value, Delete: change.Delete, Expires: int64(g.n("due", -5, 20))}
	}
	if b.DeadCount() > 0 && g.n("dead", 0, 9) == 0 {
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
		return &KVWrite{Bot: b.Name, ID: g.requests, Conditional: g.flip("if"), IfVersion: g.near(item.Version), Change: change}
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
	d := &Done{
		Bot: b.Name, Shard: sh.Key, Pos: e.Pos, Handler: oneOf(g, "handler", append([]string{"log", "ping"}, e.Handlers...)),
		Runner: runner, Reads: []KVRead{{Key: key, Version: g.near(item.Version)}}, Ranges: g.ranges(b), Writes: []KVChange{change},
	}
	if e.Pos%3 == 0 { // a link of a chain
		d.Reads = nil
		d.Link.After = []RunID{{Shard: sh.Key, Pos: e.Pos - 1, Handler: d.Handler}}
		d.Link.Reads = []KVContent{{Key: key, Sum: ContentSum(item.Version > 0, item.Value, item.Expires)}}
	}
	return d
}

// remember draws an answer for an entry, which may be nil.
func (g *gen) remember(b *Bot, e *Entry, name string) *RememberAnswers {
	objects := []string{"", "/channels/1", "/channels/2"}
	c := &RememberAnswers{
		Bot: b.Name, Now: int64(g.n("now", 0, 3)) * AnswerLife / 2, Deleted: oneOf(g, "deleted", objects),
		Answers: []Answer{{Name: name, Status: 200 * g.n("known", 0, 1), Object: oneOf(g, "object", objects)}},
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
	return []KVRange{{Sum: sum.Sum(), From: oneOf(g, "from", []string{"", "a"})}}
}

// firstHeldRules are the oldest rules that any version could hold, and so have in the log that it leaves.
const firstHeldRules = 6
