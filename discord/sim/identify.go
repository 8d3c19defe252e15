package sim

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
)

type identifyData struct {
	Token          string          `json:"token"`
	Intents        *int64          `json:"intents"`
	Shard          []int64         `json:"shard"`
	Compress       bool            `json:"compress"`
	Presence       json.RawMessage `json:"presence"`
	LargeThreshold int             `json:"large_threshold"`
	Properties     struct {
		OS      string `json:"os"`
		Browser string `json:"browser"`
		Device  string `json:"device"`
	} `json:"properties"`
}

// identify answers op 2 and returns the code to close with, or 0.
func (c *conn) identify(d json.RawMessage) int {
	var p identifyData
	if json.Unmarshal(d, &p) != nil {
		return 4002
	}
	if c.sess.Load() != nil {
		return 4005
	}
	if len(p.Shard) == 0 {
		p.Shard = []int64{0, 1}
	}
	rec := Identify{
		Remote: c.remote, Browser: p.Properties.Browser, Shard: [2]int64{p.Shard[0], p.Shard[len(p.Shard)-1]},
		UserAgent: c.agent,
	}
	code := c.checkIdentify(&p)
	if code != 0 {
		rec.Result = closeReason[code]
		c.srv.ledger.identify(rec)
		return code
	}
	c.srv.delayIdentify()
	var evicted []*conn
	rec.Result, evicted = c.srv.hub.admit(p.Shard[0])
	if rec.Result == "ok" {
		rec.Result = c.answered(&p)
	}
	switch rec.Result {
	case "ok":
		c.start(&p, rec, c.srv.ledger.identify)
		return 0
	case "unanswered":
		c.srv.ledger.identify(rec)
		return 0
	case "token_reset":
		c.srv.ledger.identify(rec)
		for _, e := range evicted {
			if e != c {
				e.stop(4004)
			}
		}
		return 4004
	}
	c.srv.ledger.identify(rec)
	c.op(opInvalid, "false")
	return 0
}

// answered returns the result of an IDENTIFY that is within the limits.
func (c *conn) answered(p *identifyData) string {
	f := c.srv.faults
	switch {
	case p.Presence != nil && badPresence(p.Presence):
		return "bad_presence"
	case f.refuseIdentify():
		return "refused"
	case f.withhold(func() {
		if c.sess.Load() == nil && !c.isEnding() {
			c.start(p, Identify{Remote: c.remote, Result: "ok"}, c.srv.ledger.identified)
		}
	}):
		return "unanswered"
	}
	return "ok"
}

// checkIdentify validates an IDENTIFY and returns the code to close with, or 0.
func (c *conn) checkIdentify(p *identifyData) int {
	o := &c.srv.opts
	switch {
	case !c.srv.hub.authentic(strings.TrimPrefix(p.Token, "Bot ")):
		return 4004
	case len(p.Shard) != 2, p.Shard[1] < 1, p.Shard[0] < 0, p.Shard[0] >= p.Shard[1],
		o.ShardMultiple > 1 && p.Shard[1]%int64(o.ShardMultiple) != 0:
		return 4010
	case p.Intents == nil, *p.Intents&^knownIntents != 0:
		return 4013
	case *p.Intents&c.srv.disallowed.Load() != 0:
		return 4014
	case c.srv.guildsOf(p.Shard[0], p.Shard[1]) > o.MaxGuildsPerShard:
		return 4011
	}
	return 0
}

// start opens a session: READY with unavailable guilds, then their GUILD_CREATEs.
func (c *conn) start(p *identifyData, rec Identify, enter func(Identify)) {
	if p.LargeThreshold < 50 || p.LargeThreshold > 250 {
		p.LargeThreshold = 50
	}
	srv := c.srv
	w := srv.world
	w.mu.Lock()
	shard := [2]int64{p.Shard[0], p.Shard[1]}
	s := srv.hub.open(c, shard, *p.Intents, p.LargeThreshold, srv.guildsLocked(shard[0], shard[1]))
	s.log = srv.ledger.session(s)
	rec.Session = s.id
	enter(rec) // before READY: a test that has seen READY may read the ledger
	c.mu.Lock()
	c.payload = p.Compress && c.squeeze == nil
	c.mu.Unlock()
	c.sess.Store(s)
	var guilds []ID
	unavailable := []obj{}
	for _, g := range w.guilds {
		if w.byID[g.id] != nil && s.owns(g.id) {
			guilds = append(guilds, g.id)
			unavailable = append(unavailable, obj{"id": g.id, "unavailable": true})
		}
	}
	s.mu.Lock()
	for _, g := range guilds {
		s.pending[g] = true
	}
	s.pushLocked("READY", srv.readyData(s, c, unavailable), true)
	s.mu.Unlock()
	w.mu.Unlock()
	srv.wg.Add(1)
	go srv.load(s, guilds)
}

func (s *Server) readyData(sess *session, c *conn, guilds []obj) raw {
	return encode(obj{
		"v": max(c.version, 6), "user": raw(withUserFlags(s.selfUser())), "guilds": guilds, "session_id": sess.id,
		"session_type": "normal", "auth": obj{}, "game_relationships": []any{},
		"resume_gateway_url": s.resumeFor(c.host), "shard": sess.shard,
		"application":   obj{"id": BotID, "flags": s.applicationFlags()},
		"user_settings": obj{}, "private_channels": []any{}, "relationships": []any{}, "presences": []any{},
		"guild_join_requests": []any{}, "geo_ordered_rtc_regions": []string{"rotterdam"}, "_trace": []string{`["sim"]`},
	})
}

// loadAhead is how many events of the initial load are queued at once.
const loadAhead = 64

// load makes the guilds available one by one, as fast as the socket takes them.
func (s *Server) load(sess *session, guilds []ID) {
	defer s.wg.Done()
	for _, id := range guilds {
		if c := sess.current(); c != nil {
			c.waitRoom(loadAhead)
		}
		if s.closing.Err() != nil {
			return
		}
		s.world.mu.Lock()
		g := s.world.guildOf(id)
		switch {
		case g == nil:
			sess.forget(id)
		case g.unavailable:
			// The guild stays pending until its outage ends.
			sess.outage(id)
		case sess.intents&intentGuilds == 0:
			sess.forget(id)
		default:
			sess.available(id, g.create(sess.view()), s.opts.GuildCreateUnavailable)
		}
		s.world.mu.Unlock()
	}
	sess.log.markLoaded()
}

func (s *session) view() guildView { return guildView{s.intents, s.threshold} }

// outage tells a session that a guild of its READY is not coming for now.
func (s *session) outage(g ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pushLocked("GUILD_DELETE", encode(obj{"id": g, "unavailable": true}), true)
}

func (s *session) forget(g ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pending, g)
}

// resume answers op 6 and returns the code to close with, or 0.
func (c *conn) resume(d json.RawMessage) int {
	var p struct {
		Token     string `json:"token"`
		SessionID string `json:"session_id"`
		Seq       int64  `json:"seq"`
	}
	if json.Unmarshal(d, &p) != nil {
		return 4002
	}
	if c.sess.Load() != nil {
		return 4005
	}
	rec := Resume{Remote: c.remote, Session: p.SessionID, Seq: p.Seq, ViaResumeURL: c.viaURL}
	code := c.tryResume(&rec, strings.TrimPrefix(p.Token, "Bot "))
	c.srv.ledger.resume(rec) // before the refusal: a test that has seen it may read the ledger
	if code == sayInvalid {
		c.op(opInvalid, "false")
		return 0
	}
	return code
}

// sayInvalid stands for op 9 among the codes that tryResume returns.
const sayInvalid = -1

// tryResume returns the code to close with, sayInvalid, or 0 for a session that
// goes on.
func (c *conn) tryResume(rec *Resume, token string) int {
	srv := c.srv
	o := &srv.opts
	if !srv.hub.authentic(token) {
		rec.Result = "bad_token"
		return 4004
	}
	s := srv.hub.find(rec.Session)
	if s == nil {
		rec.Result = "unknown_session"
		if o.ExpiredSilent {
			return 0
		}
		if o.ExpiredCode != 0 {
			return o.ExpiredCode
		}
		return sayInvalid
	}
	rec.Shard = s.shard
	if o.ResumeNeedsSameAddress && ipOf(c.remote) != s.address {
		rec.Result = "other_address"
		return 4000
	}
	if srv.faults.refuseResume() {
		rec.Result = "refused"
		srv.hub.end(s)
		return sayInvalid
	}
	c.sess.Store(s)
	v, old, n := s.resume(c, rec.Seq, o.SilentTruncate, !o.ResumedNotBuffered)
	switch v {
	case resumeBadSeq:
		rec.Result = "bad_seq"
		return 4007
	case resumeLost:
		rec.Result = "buffer_lost"
		c.sess.Store(nil)
		srv.hub.end(s)
		return sayInvalid
	}
	rec.Result = "ok"
	rec.Replayed = n
	if old != nil && !o.ReplacedStays {
		rec.Replaced = old.remote
		old.stop(max(o.ReplacedCode, dropTCP))
	}
	return 0
}

// delayIdentify delays the counting of an IDENTIFY by a random time up to IdentifyLate.
func (s *Server) delayIdentify() {
	if most := s.opts.IdentifyLate; most > 0 {
		s.sleep(rand.N(most))
	}
}
