package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// command does what an identified client asks and returns the code to close
// with, or 0.
func (c *conn) command(op int, d json.RawMessage) int {
	s := c.sess.Load()
	switch op {
	case opPresence:
		return c.setPresence(s, d)
	case opVoice:
		return c.setVoice(s, d)
	case opMembers:
		return c.requestMembers(s, d)
	case opSounds:
		return c.requestSounds(s, d)
	}
	return c.requestChannelInfo(s, d)
}

// setPresence stores the bot's own presence; other sessions see it as an event.
func (c *conn) setPresence(s *session, d json.RawMessage) int {
	var p struct {
		Status     string `json:"status"`
		Activities []any  `json:"activities"`
	}
	switch {
	case json.Unmarshal(d, &p) != nil || p.Status == "":
		return 4002
	case badPresence(d):
		c.sess.Store(nil)
		c.srv.hub.end(s)
		c.op(opInvalid, "false")
		return 0
	case !c.countPresenceUpdate():
		s.log.note("presence_ignored", p.Status)
		return 0
	}
	s.log.note("presence", p.Status)
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.guilds {
		if w.byID[g.id] != nil && s.owns(g.id) {
			r := with(presenceObject(BotID, p.Status), obj{"activities": p.Activities})
			g.presences[BotID] = r
			c.srv.hub.emit(g.id, "PRESENCE_UPDATE", splice(r, "guild_id", quoted(g.id)))
		}
	}
	return 0
}

// setVoice joins, moves or leaves. A request that changes nothing gets no answer. Any other gets VOICE_STATE_UPDATE,
// and then VOICE_SERVER_UPDATE if the channel or the session is new (discordjs/voice#139).
func (c *conn) setVoice(s *session, d json.RawMessage) int {
	var p struct {
		GuildID   ID   `json:"guild_id"`
		ChannelID *ID  `json:"channel_id"`
		Mute      bool `json:"self_mute"`
		Deaf      bool `json:"self_deaf"`
	}
	if json.Unmarshal(d, &p) != nil {
		return 4002
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guildOf(p.GuildID)
	if g == nil || !s.owns(p.GuildID) {
		return 0
	}
	var channel ID
	if p.ChannelID != nil {
		channel = *p.ChannelID
	}
	if _, ok := g.channels.rows[channel]; channel != 0 && !ok {
		return 0
	}
	var before obj
	if state, isIn := g.voice[BotID]; isIn {
		before = decode(state)
	}
	stays := before["channel_id"] == channel.String() && before["session_id"] == s.id
	staysOut := before == nil && channel == 0
	keepsMuteAndDeaf := before["self_mute"] == p.Mute && before["self_deaf"] == p.Deaf
	changesNothing := staysOut || (stays && keepsMuteAndDeaf)
	if changesNothing {
		return 0
	}
	c.srv.changes.putVoice(g, BotID, channel, s.id, p.Mute, p.Deaf)
	if channel != 0 && !stays {
		c.srv.hub.emit(g.id, "VOICE_SERVER_UPDATE", encode(obj{
			"guild_id": g.id, "token": "voice-" + g.id.String(), "endpoint": "voice.invalid:443",
		}))
	}
	return 0
}

type memberRequest struct {
	GuildID   json.RawMessage `json:"guild_id"`
	Query     *string         `json:"query"`
	Limit     int             `json:"limit"`
	Presences bool            `json:"presences"`
	UserIDs   json.RawMessage `json:"user_ids"`
	Nonce     string          `json:"nonce"`
}

// oneOrMany reads an id or an array of ids.
func oneOrMany(r json.RawMessage) []ID {
	var one ID
	var many []ID
	if json.Unmarshal(r, &one) == nil {
		return []ID{one}
	}
	_ = json.Unmarshal(r, &many)
	return many
}

// chunkSize is the number of members of a chunk (events/gateway-events.mdx,
// "Request Guild Members").
const chunkSize = 1000

// requestMembers answers op 8.
func (c *conn) requestMembers(s *session, d json.RawMessage) int {
	var p memberRequest
	if json.Unmarshal(d, &p) != nil {
		return 4002
	}
	ids := oneOrMany(p.GuildID)
	selectsNobody := p.Query == nil && p.UserIDs == nil
	if len(ids) != 1 || selectsNobody {
		return 4002
	}
	if len(p.Nonce) > 32 {
		p.Nonce = ""
	}
	w := c.srv.world
	w.mu.Lock()
	g := w.guildOf(ids[0])
	if g == nil || !s.owns(ids[0]) {
		w.mu.Unlock()
		return 0
	}
	whole := p.UserIDs == nil && *p.Query == "" && p.Limit == 0
	if whole && s.intents&intentMembers == 0 {
		w.mu.Unlock()
		return 0
	}
	if wait := c.memberWait(g, s, whole); wait > 0 {
		meta := obj{"guild_id": g.id}
		if p.Nonce != "" {
			meta["nonce"] = p.Nonce
		}
		s.push(g.id, "RATE_LIMITED", encode(obj{"opcode": opMembers, "retry_after": wait.Seconds(), "meta": meta}))
		w.mu.Unlock()
		return 0
	}
	found, missing := g.match(&p, whole)
	presences := p.Presences && s.intents&intentPresences != 0
	w.mu.Unlock()
	c.sendChunks(s, g, &p, found, missing, presences)
	return 0
}

// memberWait returns the time until a request for all members of the guild is allowed again.
func (c *conn) memberWait(g *guild, s *session, whole bool) time.Duration {
	if !whole {
		return 0
	}
	wait := c.srv.opts.MemberRequestWindow - time.Since(g.requested[s.id])
	if wait <= 0 {
		g.requested[s.id] = time.Now()
	}
	return wait
}

// match returns the ids of the members that a request asks for, and the requested ids that belong to no member.
func (g *guild) match(p *memberRequest, whole bool) (found []ID, missing []string) {
	if p.UserIDs != nil {
		var asked []string
		for _, id := range oneOrMany(p.UserIDs) {
			asked = append(asked, id.String())
		}
		for _, a := range asked[:min(len(asked), 100)] {
			if _, ok := g.members.get(ParseID(a)); ok {
				found = append(found, ParseID(a))
			} else {
				missing = append(missing, a)
			}
		}
		return found, missing
	}
	if whole {
		return g.members.ids(), nil
	}
	limit := p.Limit
	if limit <= 0 || limit > 100 {
		limit = 100
	}
	prefix := strings.ToLower(*p.Query)
	g.members.each(func(id ID, r raw) bool {
		if prefix == "" || strings.HasPrefix(memberName(r), prefix) {
			found = append(found, id)
		}
		return len(found) < limit
	})
	return found, nil
}

func memberName(r raw) string {
	var m struct {
		User struct {
			Username string `json:"username"`
		} `json:"user"`
	}
	_ = json.Unmarshal(r, &m)
	return strings.ToLower(m.User.Username)
}

// sendChunks sends chunks no faster than the socket takes them. Each is rendered from the current
// state, and other events may come in between.
func (c *conn) sendChunks(s *session, g *guild, p *memberRequest, found []ID, missing []string, presences bool) {
	count := max(1, (len(found)+chunkSize-1)/chunkSize)
	for i := range count {
		if !c.waitRoom(loadAhead) {
			return
		}
		part := found[min(len(found), i*chunkSize):min(len(found), (i+1)*chunkSize)]
		c.srv.world.mu.Lock()
		s.push(g.id, "GUILD_MEMBERS_CHUNK", g.chunk(part, i, count, p.Nonce, missing, presences))
		c.srv.world.mu.Unlock()
	}
}

func (g *guild) chunk(part []ID, i, count int, nonce string, missing []string, presences bool) raw {
	var members, pres []raw
	for _, id := range part {
		if r, ok := g.members.get(id); ok {
			members = append(members, r)
			if pr, ok := g.presences[id]; ok && presences {
				pres = append(pres, pr)
			}
		}
	}
	b := fmt.Appendf(nil, `{"guild_id":"%d","chunk_index":%d,"chunk_count":%d,"members":`, g.id, i, count)
	b = append(b, joinArray(members)...)
	if presences {
		b = append(b, `,"presences":`...)
		b = append(b, joinArray(pres)...)
	}
	if len(missing) > 0 {
		b = append(b, `,"not_found":`...)
		b = append(b, encode(missing)...)
	}
	if nonce != "" {
		b = append(b, `,"nonce":`...)
		b = append(b, encode(nonce)...)
	}
	return append(b, '}')
}

func (c *conn) requestSounds(s *session, d json.RawMessage) int {
	var p struct {
		GuildIDs []ID `json:"guild_ids"`
	}
	if json.Unmarshal(d, &p) != nil {
		return 4002
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range p.GuildIDs {
		if g := w.guildOf(id); g != nil && s.owns(id) {
			s.push(id, "SOUNDBOARD_SOUNDS", encode(obj{"guild_id": id, "soundboard_sounds": g.listOf(sounds)}))
		}
	}
	return 0
}

func (c *conn) requestChannelInfo(s *session, d json.RawMessage) int {
	var p struct {
		GuildID ID       `json:"guild_id"`
		Fields  []string `json:"fields"`
	}
	if json.Unmarshal(d, &p) != nil {
		return 4002
	}
	if len(p.Fields) == 0 && c.srv.opts.ChannelInfoFields {
		return 4002
	}
	s.push(p.GuildID, "CHANNEL_INFO", encode(obj{"guild_id": p.GuildID, "channels": []any{}}))
	return 0
}

// A connection may send presenceLimit presence updates per presenceWindow
// (events/gateway-events.mdx, "Update Presence").
const (
	presenceLimit  = 5
	presenceWindow = 20 * time.Second
)

// badPresence reports whether a presence's activities isn't a list, null for instance. Discord
// answers that with op 9 (discord-api-docs issue 2559). Older libraries send game and no
// activities, which is accepted.
func badPresence(d json.RawMessage) bool {
	var p map[string]json.RawMessage
	if json.Unmarshal(d, &p) != nil {
		return true
	}
	activities, said := p["activities"]
	return said && !bytes.HasPrefix(activities, []byte("["))
}

// countPresenceUpdate counts a change of presence, and reports whether it is within the limit. Only the
// connection's reader calls it.
func (c *conn) countPresenceUpdate() bool {
	now := time.Now()
	for len(c.shown) > 0 && now.Sub(c.shown[0]) > presenceWindow {
		c.shown = c.shown[1:]
	}
	if len(c.shown) >= presenceLimit {
		return false
	}
	c.shown = append(c.shown, now)
	return true
}
