package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Fault is a failure that Inject simulates.
type Fault struct {
	// Kind is one of the names in the table of Inject.
	Kind string `json:"kind"`
	// Shard limits gateway faults to one shard; nil is all.
	Shard *int `json:"shard,omitempty"`
	// Code is the close code of "close".
	Code int `json:"code,omitempty"`
	// Resumable is the d of "invalid" (op 9).
	Resumable bool `json:"resumable,omitempty"`
	// MS is the length of a delay or of a lasting fault, in milliseconds.
	MS int `json:"ms,omitempty"`
	// Count is how many times a counted fault happens; 0 is once.
	Count int `json:"count,omitempty"`
	// On switches a lasting fault on or off.
	On bool `json:"on,omitempty"`
	// Guild is the guild of "guild_outage", where 0 means all guilds, and of "delete_commands",
	// where 0 means the global commands.
	Guild ID `json:"guild,omitempty"`
	// Status is the status of "rest_error"; default 502. 401 with a Bucket simulates a route that
	// rejects a valid token.
	Status int `json:"status,omitempty"`
	// Scope is the scope of "rest_429": user, which is the default, global or shared. "ban" is Cloudflare's
	// answer, which has none of Discord's headers.
	Scope string `json:"scope,omitempty"`
	// Bucket limits REST faults to one bucket, e.g. "messages.create".
	Bucket string `json:"bucket,omitempty"`
	// Event is the event type of "withhold".
	Event string `json:"event,omitempty"`
	// After makes a REST error come after the request has had its effect.
	After bool `json:"after,omitempty"`
	// Address is the IP address of "block". APIOnly leaves the gateway open to it.
	Address string `json:"address,omitempty"`
	APIOnly bool   `json:"api_only,omitempty"`
}

// ErrFault is returned by Inject for a fault it doesn't know.
var ErrFault = errors.New("sim: unknown fault")

// faults is the state of the lasting and the counted faults.
type faults struct {
	mu        sync.Mutex
	outage    time.Time // end of the outage of gateway and REST
	noAck     bool
	deafened  bool
	delay     time.Duration
	restDelay time.Duration
	refuse    int
	greet     int
	strict    int
	unready   bool
	waiting   withheld
	rest      []restFault
	blocks    map[string]Fault // by address
}

type restFault struct {
	Fault
	left  int
	since time.Time
}

func (x restFault) isOver() bool {
	return x.Kind == "rest_error" && x.MS > 0 && time.Since(x.since).Milliseconds() >= int64(x.MS)
}

// Inject makes a fault happen:
//
//	cut              drop TCP, without a close frame
//	close            close with Code
//	reconnect        send op 7
//	reconnect_first  greet the next Count connections with op 7 instead of HELLO
//	invalid          send op 9 with Resumable; false ends the session
//	heartbeat        ask for a heartbeat with op 1
//	garbage          send a frame that isn't JSON (nor a compressed stream)
//	silence          (On) ignore everything that clients send; its end cuts those that sent IDENTIFY
//	no_acks          (On) don't acknowledge heartbeats
//	delay            write to gateways MS later
//	outage           no gateway and no REST for MS; connections are cut
//	block            (On) answer Address with a web page of Status, or without one drop its connections
//	guild_outage     (On) the guild becomes unavailable, or is back
//	no_ready         (On) delay the answers to IDENTIFYs until it is off; heartbeats still work
//	refuse_identify  answer the next Count IDENTIFYs with op 9 false
//	refuse_resume    answer the next Count RESUMEs with op 9 false
//	withhold         (On) drop events of the type Event for the existing sessions
//	delete_commands  delete the commands of Guild, or the global ones
//	expire           end the sessions without telling the clients
//	rest_error       answer the next Count requests with Status; with MS, only those that come within that time
//	rest_cut         drop the connection of the next Count requests
//	rest_hang        never answer the next Count requests
//	rest_429         answer the next Count requests with a 429 of Scope
//	rest_delay       answer requests MS later
//	clear            end all lasting faults
func (s *Server) Inject(f Fault) error {
	if f.Count == 0 {
		f.Count = 1
	}
	if s.gatewayFault(f) || s.faults.set(f) {
		if f.Kind == "outage" {
			s.eachConn(nil, func(c *conn) { c.cut() })
		}
		if f.Kind == "block" {
			s.cutBlocked(f)
		}
		if !s.faults.deaf() {
			s.eachConn(nil, (*conn).cutIfUnidentified)
		}
		s.ledger.fault(f)
		for _, answer := range s.faults.release() {
			answer()
		}
		return nil
	}
	return fmt.Errorf("%w: %q", ErrFault, f.Kind)
}

// gatewayFault applies a fault that takes effect at once, and reports whether f is of such a kind.
func (s *Server) gatewayFault(f Fault) bool {
	switch f.Kind {
	case "cut":
		s.eachConn(f.Shard, func(c *conn) { c.cut() })
	case "close":
		s.eachConn(f.Shard, func(c *conn) { c.fail(f.Code) })
	case "reconnect":
		s.eachConn(f.Shard, func(c *conn) { c.op(opReconnect, "null") })
	case "heartbeat":
		s.eachConn(f.Shard, func(c *conn) { c.op(opHeartbeat, "null") })
	case "invalid":
		s.eachConn(f.Shard, func(c *conn) {
			if old := c.sess.Swap(nil); old != nil && !f.Resumable {
				s.hub.end(old)
			} else if old != nil {
				old.detach(c)
			}
			c.op(opInvalid, fmt.Sprint(f.Resumable))
		})
	case "garbage":
		s.eachConn(f.Shard, func(c *conn) {
			c.enqueue(out{frame: []byte("\x00\x01{\"op\":0,\"d\":"), binary: true})
		})
	case "expire":
		for _, sess := range s.hub.live(shardOf(f.Shard)) {
			s.hub.end(sess)
		}
	case "withhold":
		for _, sess := range s.hub.live(shardOf(f.Shard)) {
			sess.withhold(f.Event, f.On)
		}
	case "delete_commands":
		s.apps.drop(f.Guild)
	case "guild_outage":
		s.guildOutage(f.Guild, f.On)
	default:
		return false
	}
	return true
}

func shardOf(p *int) int {
	if p == nil {
		return -1
	}
	return *p
}

// eachConn calls f for the connections of a shard, or all.
func (s *Server) eachConn(shard *int, f func(*conn)) {
	s.hub.mu.Lock()
	conns := s.hub.connList()
	s.hub.mu.Unlock()
	for _, c := range conns {
		if shard == nil {
			f(c)
			continue
		}
		if sess := c.sess.Load(); sess != nil && sess.shard[0] == int64(*shard) {
			f(c)
		}
	}
}

// guildOutage takes guilds away or brings them back.
func (s *Server) guildOutage(id ID, on bool) {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.guilds {
		otherGuild := id != 0 && g.id != id
		if w.byID[g.id] == nil || otherGuild || g.unavailable == on {
			continue
		}
		g.unavailable = on
		if on {
			s.hub.emit(g.id, "GUILD_DELETE", encode(obj{"id": g.id, "unavailable": true}))
		}
		s.setPending(g, on)
	}
}

// setPending blocks a guild's events in all sessions, or unblocks them with a GUILD_CREATE.
func (s *Server) setPending(g *guild, on bool) {
	for _, sess := range s.hub.live(-1) {
		if !sess.owns(g.id) {
			continue
		}
		if !on {
			sess.available(g.id, g.create(sess.view()), false)
			continue
		}
		sess.mu.Lock()
		sess.pending[g.id] = true
		sess.mu.Unlock()
	}
}

// set stores the lasting and the counted faults.
func (f *faults) set(x Fault) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	d := time.Duration(x.MS) * time.Millisecond
	switch x.Kind {
	case "no_acks":
		f.noAck = x.On
	case "silence":
		f.deafened = x.On
	case "delay":
		f.delay = d
	case "rest_delay":
		f.restDelay = d
	case "outage":
		f.outage = time.Now().Add(d)
	case "no_ready":
		f.unready = x.On
	case "refuse_identify":
		f.strict = x.Count
	case "refuse_resume":
		f.refuse = x.Count
	case "reconnect_first":
		f.greet = x.Count
	case "rest_error", "rest_cut", "rest_hang", "rest_429":
		f.rest = append(f.rest, restFault{x, x.Count, time.Now()})
	case "block":
		f.block(x)
	case "clear":
		f.blocks = nil
		f.noAck = false
		f.deafened = false
		f.delay = 0
		f.restDelay = 0
		f.refuse = 0
		f.greet = 0
		f.rest = nil
		f.outage = time.Time{}
		f.strict = 0
		f.unready = false
	default:
		return false
	}
	return true
}

func (f *faults) inOutage() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Now().Before(f.outage)
}

func (f *faults) mute() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.noAck
}

func (f *faults) deaf() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.deafened
}

func (f *faults) writeDelay() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.delay
}

func (f *faults) answerDelay() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.restDelay
}

// refuseResume consumes one pending "refuse_resume" fault.
func (f *faults) refuseResume() bool { return f.countdown(&f.refuse) }

// noHello consumes one pending "reconnect_first" fault.
func (f *faults) noHello() bool { return f.countdown(&f.greet) }

func (f *faults) countdown(n *int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if *n <= 0 {
		return false
	}
	*n--
	return true
}

// forRequest takes the REST fault that hits a request of a bucket, if any.
func (f *faults) forRequest(bucket string) (Fault, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rest = slices.DeleteFunc(f.rest, restFault.isOver)
	for i := range f.rest {
		x := &f.rest[i]
		if x.Bucket != "" && !strings.EqualFold(x.Bucket, bucket) {
			continue
		}
		x.left--
		hit := x.Fault
		if x.left <= 0 {
			f.rest = append(f.rest[:i], f.rest[i+1:]...)
		}
		return hit, true
	}
	return Fault{}, false
}

// refuseIdentify consumes one pending "refuse_identify" fault.
func (f *faults) refuseIdentify() bool { return f.countdown(&f.strict) }

// withheld holds the delayed answers to IDENTIFYs that arrived during "no_ready".
type withheld []func()

// withhold keeps an IDENTIFY's READY back while "no_ready" is on.
func (f *faults) withhold(answer func()) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unready {
		f.waiting = append(f.waiting, answer)
	}
	return f.unready
}

// release returns what was withheld, once "no_ready" is off.
func (f *faults) release() (all withheld) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.unready {
		all = f.waiting
		f.waiting = nil
	}
	return all
}
