//go:build workers && linux

package workers

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/klauspost/compress/zstd"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// scriptedDiscord serves given guilds and events as they are, which the simulator can't, since it makes up its own. It
// leaves the requests that aren't about them to the simulator.
type scriptedDiscord struct {
	url   string
	ready []byte

	mu       sync.Mutex // guards what follows, and all sessions
	guilds   map[string][]byte
	sessions map[string]*scriptedSession
	started  int
	answers  map[string]string // by an interaction's token: the bodies of all requests with it
}

type scriptedSession struct {
	Intents   discord.Intents
	Shard     [2]int
	Threshold int `json:"large_threshold"`

	frames [][]byte // all events, for a RESUME
	conn   *scriptedConn
	// missesEvents means that play leaves the session out.
	missesEvents bool
}

func newScriptedDiscord(s *site, ready []byte, guilds [][]byte) *scriptedDiscord {
	listener := s.Listen()
	d := &scriptedDiscord{
		url: "http://" + listener.Addr().String(), ready: ready,
		sessions: map[string]*scriptedSession{}, answers: map[string]string{},
	}
	d.hold(guilds)

	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", d.serveGateway)
	mux.HandleFunc("GET /api/{version}/gateway", d.serveAddress)
	mux.HandleFunc("GET /api/{version}/gateway/bot", d.serveAddress)
	mux.HandleFunc("GET /api/{version}/users/@me", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusOK, fieldsOf(ready)["user"])
	})
	mux.HandleFunc("GET /api/{version}/guilds/{guild}/members/{user}", d.serveMember)
	mux.HandleFunc("POST /api/{version}/interactions/{id}/{token}/callback", d.serveAnswer)
	mux.HandleFunc("/api/{version}/webhooks/{id}/{token}", d.serveAnswer)
	mux.HandleFunc("/api/{version}/webhooks/{id}/{token}/", d.serveAnswer)
	mux.Handle("/api/", s.Sim)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	s.T.Cleanup(func() { _ = server.Close() })
	return d
}

// play sends events to the sessions that get them. guilds are those that Discord holds afterwards, or nil if
// they aren't known.
func (d *scriptedDiscord) play(events []richguilds.Event, guilds [][]byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if guilds != nil {
		d.hold(guilds)
	}
	for _, e := range events {
		guild := textAt(e.Data, "guild_id")
		switch e.Type {
		case discord.EventGuildCreate, discord.EventGuildUpdate, discord.EventGuildDelete:
			guild = textAt(e.Data, "id")
		}
		if e.Type == discord.EventGuildCreate && guilds == nil {
			d.guilds[guild] = e.Data
		}
		for _, s := range d.sessions {
			switch {
			case !s.owns(guild) || !e.Reaches(s.Intents) || s.missesEvents:
			case e.Type == discord.EventGuildCreate:
				s.sendGuild(e.Data)
			default:
				s.send(e.Type, e.Data)
			}
		}
	}
}

// withholdEvents keeps all further events from the present sessions.
func (d *scriptedDiscord) withholdEvents() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.sessions {
		s.missesEvents = true
	}
}

// endSessions ends all sessions for good, and changes the guilds before there are new ones.
func (d *scriptedDiscord) endSessions(guilds [][]byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.sessions {
		s.conn.write([]byte(invalidSession))
	}
	clear(d.sessions)
	d.hold(guilds)
}

func (d *scriptedDiscord) hold(guilds [][]byte) {
	d.guilds = map[string][]byte{}
	for _, guild := range guilds {
		d.guilds[textAt(guild, "id")] = guild
	}
}

// session returns a session's intents and its last sequence number, or zeros if there is no such session.
func (d *scriptedDiscord) session(id string) (discord.Intents, int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.sessions[id]; s != nil {
		return s.Intents, int64(len(s.frames))
	}
	return 0, 0
}

// members returns "GUILD/USER" and "USER" for each member.
func (d *scriptedDiscord) members() map[string]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := map[string]bool{}
	for id, guild := range d.guilds {
		for _, member := range listAt(guild, "members") {
			user := textAt(member, "user", "id")
			all[user] = true
			all[id+"/"+user] = true
		}
	}
	return all
}

func (d *scriptedDiscord) answersTo(token string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.answers[token]
}

func (s *scriptedSession) owns(guild string) bool {
	id, _ := strconv.ParseInt(guild, 10, 64) // an event without a guild goes to shard 0
	return int(id>>22)%s.Shard[1] == s.Shard[0]
}

func (s *scriptedSession) send(event string, data []byte) {
	frame := fmt.Appendf(nil, `{"t":%q,"s":%d,"op":0,"d":%s}`, event, len(s.frames)+1, data)
	s.frames = append(s.frames, frame)
	s.conn.write(frame)
}

func (s *scriptedSession) sendGuild(guild []byte) {
	sent := richguilds.AsSent(guild, s.Intents, s.Threshold)
	s.send(sent.Type, sent.Data)
}

// scriptedConn is a gateway connection. A write that fails is left to the reader, which then fails too.
type scriptedConn struct {
	ws         *websocket.Conn
	compressed bytes.Buffer
	compressor interface {
		io.Writer
		Flush() error
	}
}

func (c *scriptedConn) write(frame []byte) {
	frame = withSimulatorsID(frame)
	if c.compressor == nil {
		_ = c.ws.WriteMessage(websocket.TextMessage, frame)
		return
	}
	c.compressed.Reset()
	_, _ = c.compressor.Write(frame)
	_ = c.compressor.Flush()
	_ = c.ws.WriteMessage(websocket.BinaryMessage, c.compressed.Bytes())
}

// withSimulatorsID gives the bot the id that is in its token.
func withSimulatorsID(data []byte) []byte {
	return bytes.ReplaceAll(data, []byte(richguilds.Self), []byte(sim.BotID.String()))
}

const invalidSession = `{"t":null,"s":null,"op":9,"d":false}`

func (d *scriptedDiscord) serveGateway(w http.ResponseWriter, r *http.Request) {
	upgrader := websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}
	ws, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = ws.Close() }()
	c := &scriptedConn{ws: ws}
	switch r.URL.Query().Get("compress") {
	case "zlib-stream":
		c.compressor = zlib.NewWriter(&c.compressed)
	case "zstd-stream":
		c.compressor, _ = zstd.NewWriter(&c.compressed, zstd.WithEncoderConcurrency(1))
	}
	c.write([]byte(`{"t":null,"s":null,"op":10,"d":{"heartbeat_interval":41250}}`))
	var session *scriptedSession
	for {
		var payload struct {
			Op discord.Opcode
			D  json.RawMessage
		}
		if ws.ReadJSON(&payload) != nil {
			return
		}
		d.mu.Lock()
		switch payload.Op {
		case discord.OpHeartbeat:
			c.write([]byte(`{"t":null,"s":null,"op":11,"d":null}`))
		case discord.OpIdentify:
			session = d.identify(c, payload.D)
		case discord.OpResume:
			session = d.resume(c, payload.D)
		case discord.OpRequestGuildMembers:
			d.sendMembers(session, payload.D)
		}
		d.mu.Unlock()
	}
}

func (d *scriptedDiscord) identify(c *scriptedConn, data []byte) *scriptedSession {
	s := &scriptedSession{conn: c, Shard: [2]int{0, 1}}
	_ = json.Unmarshal(data, s)
	s.Threshold = cmp.Or(s.Threshold, 50)
	d.started++
	id := fmt.Sprintf("%032x", d.started)
	d.sessions[id] = s

	guilds := slices.DeleteFunc(slices.Sorted(maps.Keys(d.guilds)), func(guild string) bool { return !s.owns(guild) })
	announced := []map[string]any{}
	for _, guild := range guilds {
		announced = append(announced, map[string]any{"id": guild, "unavailable": true})
	}
	s.send(discord.EventReady, withFields(d.ready, map[string]any{
		"session_id": id, "resume_gateway_url": d.gatewayURL(), "shard": s.Shard, "guilds": announced,
	}))
	for _, guild := range guilds {
		s.sendGuild(d.guilds[guild])
	}
	return s
}

func (d *scriptedDiscord) resume(c *scriptedConn, data []byte) *scriptedSession {
	s := d.sessions[textAt(data, "session_id")]
	if s == nil {
		c.write([]byte(invalidSession))
		return nil
	}
	_ = s.conn.ws.Close()
	s.conn = c
	seq, _ := strconv.Atoi(textAt(data, "seq"))
	for _, frame := range s.frames[seq:] {
		c.write(frame)
	}
	s.send(discord.EventResumed, []byte("{}"))
	return s
}

// sendMembers answers a request for all members, or for some by their ids. One chunk is enough for any of the guilds.
func (d *scriptedDiscord) sendMembers(s *scriptedSession, data []byte) {
	request := fieldsOf(data)
	id := strings.Trim(string(request["guild_id"]), `["]`)
	users := string(request["user_ids"])
	wantsAll := users == "" || users == "null"
	if s == nil || wantsAll && !s.Intents.Has(discord.IntentGuildMembers) {
		return
	}
	isOther := func(object json.RawMessage) bool {
		return !wantsAll && !strings.Contains(users, textAt(object, "user", "id"))
	}
	chunk := map[string]any{
		"guild_id": id, "chunk_index": 0, "chunk_count": 1,
		"members": slices.DeleteFunc(listAt(d.guilds[id], "members"), isOther),
	}
	if nonce := textAt(data, "nonce"); nonce != "" {
		chunk["nonce"] = nonce
	}
	if textAt(data, "presences") == "true" && s.Intents.Has(discord.IntentGuildPresences) {
		chunk["presences"] = slices.DeleteFunc(listAt(d.guilds[id], "presences"), isOther)
	}
	s.send(discord.EventGuildMembersChunk, withFields(nil, chunk))
}

func (d *scriptedDiscord) gatewayURL() string { return "ws" + strings.TrimPrefix(d.url, "http") }

func (d *scriptedDiscord) serveAddress(w http.ResponseWriter, _ *http.Request) {
	limit := map[string]int{"total": 1000, "remaining": 1000, "reset_after": 1000, "max_concurrency": 16}
	respond(w, http.StatusOK, withFields(nil, map[string]any{
		"url": d.gatewayURL(), "shards": 1, "session_start_limit": limit,
	}))
}

func (d *scriptedDiscord) serveMember(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, member := range listAt(d.guilds[r.PathValue("guild")], "members") {
		if textAt(member, "user", "id") == r.PathValue("user") {
			respond(w, http.StatusOK, member)
			return
		}
	}
	respond(w, http.StatusNotFound, []byte(`{"message":"Unknown Member","code":10007}`))
}

// serveAnswer takes any number of answers to an interaction, since a worker and its controls all get it.
func (d *scriptedDiscord) serveAnswer(w http.ResponseWriter, r *http.Request) {
	form := r.PostFormValue("payload_json") // as py-cord sends it
	body, _ := io.ReadAll(r.Body)
	d.mu.Lock()
	d.answers[r.PathValue("token")] += form + string(body)
	d.mu.Unlock()

	message := withFields([]byte(`{"id":"1","channel_id":"2","type":20,"content":"","flags":0,"tts":false,
		"pinned":false,"mention_everyone":false,"mentions":[],"mention_roles":[],"attachments":[],"embeds":[],
		"timestamp":"2027-01-04T12:00:00+00:00","edited_timestamp":null}`),
		map[string]any{"author": fieldsOf(d.ready)["user"]})
	switch {
	case !strings.HasSuffix(r.URL.Path, "/callback"):
		respond(w, http.StatusOK, message)
	case slices.Contains([]string{"true", "True", "1"}, r.URL.Query().Get("with_response")):
		const format = `{"interaction":{"id":%q,"type":2},"resource":{"type":4,"message":%s}}`
		respond(w, http.StatusOK, fmt.Appendf(nil, format, r.PathValue("id"), message))
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

func respond(w http.ResponseWriter, status int, body []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(withSimulatorsID(body))
}

// fieldsOf returns the fields of a JSON object, and none for anything else.
func fieldsOf(object []byte) map[string]json.RawMessage {
	fields := map[string]json.RawMessage{}
	_ = json.Unmarshal(object, &fields)
	return fields
}

// textAt returns the string or number at a path in a JSON object, or "".
func textAt(object []byte, path ...string) string {
	for _, name := range path {
		object = fieldsOf(object)[name]
	}
	return strings.Trim(string(object), `"`)
}

func listAt(object []byte, name string) []json.RawMessage {
	list := []json.RawMessage{}
	_ = json.Unmarshal(fieldsOf(object)[name], &list)
	return list
}

// withFields returns a JSON object with some fields added or replaced.
func withFields(object []byte, changes map[string]any) []byte {
	fields := map[string]any{}
	for name, value := range fieldsOf(object) {
		fields[name] = value
	}
	maps.Copy(fields, changes)
	encoded, err := json.Marshal(fields)
	if err != nil {
		panic(err)
	}
	return encoded
}
