//go:build unix

package chaos

import (
	"errors"
	"fmt"
	"math"
	"net/http"

	"github.com/botnode/botnode/discord/sim"
)

// errSkipped is why a fault was not done.
var errSkipped = errors.New("left out")

// resumable are close codes after which the simulator keeps the session and botnode resumes it. Two codes are left out:
// after 1001 the simulator ends the session, and after 4001 botnode takes the session for lost.
var resumable = []int{4000, 4002, 4005, 4008}

// ending are close codes after which a session is over, and a new session begins without a RESUME. The codes 4004 and
// 4010 to 4014 are left out: after them a bot stops until somebody has cured the cause, so a run couldn't go on.
var ending = []int{4001, 4003, 4007, 4009}

// atDiscord injects the simulator's fault of the given name, with random details.
func atDiscord(name string) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		rng := f.rng()
		x := sim.Fault{Kind: name, Count: 1 + rng.IntN(10), On: true, Resumable: true, MS: int(f.length.Milliseconds())}
		if s := rng.IntN(r.o.shards + 1); s < r.o.shards {
			x.Shard = &s
		}
		end := func() {}
		switch name {
		case "close":
			x.Code = resumable[rng.IntN(len(resumable))]
		case "reconnect_first":
			x.Count = 1 + rng.IntN(3)
			r.inject(sim.Fault{Kind: "cut"})
		case "rest_error":
			x.Status = 500 + rng.IntN(4)
			x.After = rng.IntN(2) == 0
			x.Count = 1 + rng.IntN(30)
			x.Bucket = "messages.create"
		case "rest_429":
			x.Scope = []string{"user", "shared", "global"}[rng.IntN(3)]
			x.Bucket = "messages.create"
			x.Count = 1 + rng.IntN(5)
		case "delay", "rest_delay":
			x.MS = 20 + rng.IntN(300)
			end = func() { r.inject(sim.Fault{Kind: name}) }
		case "silence":
			end = func() { r.inject(sim.Fault{Kind: name}) }
		}
		r.inject(x)
		return "Discord: " + describe(x), end, nil
	}
}

// failRequests has Discord's API answer with 502 for the fault's length, while the gateway works. In one of three cases
// only the first answers to interactions fail, and take effect all the same.
func failRequests(r *run, f fault) (string, func(), error) {
	x := sim.Fault{Kind: "rest_error", Status: http.StatusBadGateway, Count: math.MaxInt32}
	x.MS = int(f.length.Milliseconds())
	if f.rng().IntN(3) == 0 {
		x.Bucket = "interactions.callback"
		x.After = true
	}
	r.inject(x)
	return "Discord: " + describe(x), func() {}, nil
}

func describe(x sim.Fault) string {
	s := x.Kind
	if x.Shard != nil {
		s += fmt.Sprintf(" shard %d", *x.Shard)
	}
	return s + fmt.Sprintf(" (code %d, count %d, %d ms, status %d, after %v)", x.Code, x.Count, x.MS, x.Status, x.After)
}

// closeAnew has Discord close a shard's connection with a code that ends the session.
func closeAnew(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	shard := rng.IntN(r.o.shards)
	code := ending[rng.IntN(len(ending))]
	r.books.end(shard)
	r.inject(sim.Fault{Kind: "expire", Shard: &shard})
	r.inject(sim.Fault{Kind: "close", Shard: &shard, Code: code})
	return fmt.Sprintf("Discord ends the session of shard %d with %d", shard, code), func() {}, nil
}

// newSession cuts a shard's connection and has Discord refuse the RESUME. The events that Discord hasn't delivered are
// lost.
func newSession(r *run, f fault) (string, func(), error) {
	shard := f.rng().IntN(r.o.shards)
	r.inject(sim.Fault{Kind: "refuse_resume", Count: 1})
	r.inject(sim.Fault{Kind: "cut", Shard: &shard})
	return fmt.Sprintf("Discord refuses to resume shard %d", shard), func() {}, nil
}
