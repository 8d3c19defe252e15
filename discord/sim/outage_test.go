package sim_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestSilenceCutsWhoIdentified: a connection doesn't go on as if its IDENTIFY had never been sent.
func TestSilenceCutsWhoIdentified(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		srv := start(t, sim.Options{Guilds: 1})
		old, c := login(t, srv, all).guilds(1), srv.greeted()
		srv.inject(sim.Fault{Kind: "silence", On: true})
		c.send(2, identify(srv.Token(), all))
		time.Sleep(time.Second) // on the virtual clock
		ended := time.Now()
		srv.inject(sim.Fault{Kind: "silence"})
		c.closed()
		want(t, "whole seconds until the cut", time.Since(ended).Truncate(time.Second), 0)
		old.send(1, nil)
		want(t, "the answer to another connection", old.next().Op, 11)
	})
}

// TestResumeOfAForgottenSession has each way in which Discord may leave such a RESUME
// without the op 9 that it deserves.
func TestResumeOfAForgottenSession(t *testing.T) {
	for name, x := range map[string]struct {
		o    sim.Switches
		code int // 0 for no answer
	}{
		"a code":  {sim.Switches{ExpiredCode: 4006}, 4006},
		"no code": {sim.Switches{ExpiredCode: 1005}, 1005},
		"silence": {sim.Switches{ExpiredSilent: true}, 0},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			srv := start(t, sim.Options{Guilds: 1, Switches: x.o})
			c := login(t, srv, all).guilds(1)
			srv.inject(sim.Fault{Kind: "expire"})
			n := c.again(srv.Token(), c.seq)
			if x.code != 0 {
				want(t, "close code", n.closed(), x.code)
				return
			}
			n.send(1, nil)
			want(t, "next after HELLO", n.next().Op, 11)
			n.send(1, nil)
			want(t, "next", n.next().Op, 11)
		})
	}
}

func TestSessionIDs(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ids := map[string]bool{}
		for _, same := range []bool{false, false, true} {
			srv := start(t,
				sim.Options{Guilds: 1, IdentifyWindow: time.Nanosecond, Switches: sim.Switches{SameSessionID: same}})
			a, b := login(t, srv, all), login(t, srv, all)
			want(t, "the second session has the first one's id", a.sid == b.sid, same)
			if ids[a.sid] {
				t.Error("another server gave that id")
			}
			ids[a.sid], ids[b.sid] = true, true
		}
	})
}

// TestIdentifyInAnOutage: READY stays away while heartbeats are answered, and comes when
// the outage is over; or op 9 answers.
func TestIdentifyInAnOutage(t *testing.T) {
	onServer(t, sim.Options{Guilds: 1, IdentifyWindow: time.Nanosecond}, func(t *testing.T, srv *server) {
		srv.inject(sim.Fault{Kind: "refuse_identify"})
		c := srv.greeted()
		c.send(2, identify(srv.Token(), all))
		want(t, "d of op 9", string(c.next().D), "false")
		srv.inject(sim.Fault{Kind: "no_ready", On: true})
		c.send(2, identify(srv.Token(), all))
		c.send(1, nil)
		want(t, "next after IDENTIFY", c.next().Op, 11)
		srv.inject(sim.Fault{Kind: "no_ready"})
		c.ready()
		var results []string
		for _, i := range srv.Ledger().Identifies() {
			results = append(results, i.Result)
		}
		want(t, "results", fmt.Sprint(results), "[refused ok]")
	})
}

// TestPresences: one without a list of activities ends the session, and of more than five
// in 20 s the later ones don't show.
func TestPresences(t *testing.T) {
	onServer(t, sim.Options{Guilds: 1, IdentifyWindow: time.Nanosecond}, func(t *testing.T, srv *server) {
		c := srv.greeted()
		id := identify(srv.Token(), all)
		id["presence"] = m{"status": "idle", "activities": nil}
		c.send(2, id)
		want(t, "answer to an IDENTIFY with null activities", c.next().Op, 9)
		id["presence"] = m{"status": "idle", "activities": []any{}}
		c.send(2, id)
		c.ready()
		c.guilds(1)
		for i := range 7 {
			c.send(3, m{"since": i, "activities": []any{}, "status": "dnd", "afk": false})
		}
		c.send(3, m{"since": nil, "activities": nil, "status": "dnd", "afk": false})
		shown := 0
		for f := c.next(); f.Op != 9; f = c.next() {
			var d struct {
				Status string `json:"status"`
			}
			if json.Unmarshal(f.D, &d) == nil && f.T == "PRESENCE_UPDATE" && d.Status == "dnd" {
				shown++
			}
		}
		want(t, "presences shown", shown, 5)
		want(t, "live sessions", len(srv.LiveSessions()), 0)
	})
}
