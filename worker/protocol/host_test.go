package protocol

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/link"
)

// rig is a host with one supervisor, whose calls all succeed at once unless a field says otherwise.
type rig struct {
	*Host
	m           *fsm.Machine
	index       uint64
	now         Time
	supervisor  *Supervisor
	started     []*WorkerCopy
	stops       []Time // when the supervisor was told to stop a copy
	stopping    fsm.UpdateCopy
	seq         int64  // of the last event
	began       []Time // when each event has
	beganEvents []*fsm.Entry
	onSync      func() // applies what the host has missed; may be nil
	skipped     int    // interactions
	slowStarts  int
	responses   int
	isCutOff    bool
	// syncTakes is how long the host needs to apply what it has missed. endSync ends that wait, at syncEndsAt.
	syncTakes  Time
	syncEndsAt Time
	endSync    func()
	// commitTakes is how long a proposal needs. uncommitted are those that are on their way, the oldest first.
	commitTakes Time
	uncommitted []timedProposal
	// onDefer, unless it is nil, plays Discord for a deferral, and reports whether that has responded.
	onDefer func(token string) bool
	// isPaused means that the supervisor's last beat wasn't fresh.
	isPaused bool
	// voiceRequests are those that the host itself has sent: true for one to join, false for one to leave.
	voiceRequests []bool
	// addonConfirms means that the add-on of a program that logs in can confirm the beginnings of events.
	addonConfirms bool
}

type timedProposal struct {
	Propose
	commitsAt Time
}

// newRig returns when the first copy has been started.
func newRig() *rig { return newRigWith(link.Settings{Overlap: true}) }

func newRigWith(settings link.Settings) *rig { return newConfiguredRig("{}", settings) }

func newConfiguredRig(config string, settings link.Settings) *rig {
	return newRigUnder(fsm.Rules{N: fsm.KnownRules}, config, settings)
}

func newRigUnder(rules fsm.Rules, config string, settings link.Settings) *rig {
	r := &rig{Host: &Host{Self: fsm.NodeRef{ID: "a", Inc: 1}}, m: fsm.NewMachine()}
	r.Rand = func() uint64 { return r.index }
	r.apply(&fsm.Init{ClusterID: "test"})
	r.apply(&rules)
	r.apply(&fsm.Configure{Bot: "default", Config: []byte(config)})
	r.apply(&fsm.Up{Node: r.Self, Weight: 1})
	settings.Supervisor = 1
	settings.StartTimeoutMS = cmp.Or(settings.StartTimeoutMS, 60_000)
	settings.DrainTimeoutMS = 30_000
	settings.LingerMS = 900_000
	settings.AcceptsDeploys = true
	r.supervisor = r.Connect(nil, Key{}, settings)
	r.run(0)
	return r
}

func (r *rig) apply(cmd fsm.Command) fsm.Result {
	r.index++
	return r.m.Apply(r.index, fsm.EncodeBatch([][]byte{fsm.Encode(1, cmd)})).([]fsm.Result)[0]
}

// worker returns a copy of the worker's consumer, which later commands don't change.
func (r *rig) worker() *fsm.Consumer {
	var c fsm.Consumer
	r.m.View(func(_ uint64, s *fsm.State) { c, _ = s.Bot(r.supervisor.ref.Bot).Consumer(r.supervisor.ref.Consumer) })
	return &c
}

// run takes the steps that are due within d.
func (r *rig) run(d Time) {
	end := r.now + d
	for next := r.now; next <= end; {
		r.now = next
		if r.endSync != nil && r.now >= r.syncEndsAt {
			r.endSync()
			r.endSync = nil
		}
		for len(r.uncommitted) > 0 && r.now >= r.uncommitted[0].commitsAt {
			p := r.uncommitted[0]
			r.uncommitted = r.uncommitted[1:]
			p.End(r.apply(p.Cmd), true)
		}
		at := Moment{Now: r.now, Wall: r.wall(), Contact: !r.isCutOff}
		r.m.View(func(_ uint64, s *fsm.State) { next = r.Step(at, s) })
		for _, a := range r.Actions() {
			r.carryOut(a)
			next = r.now
		}
	}
	r.now = end
}

func (r *rig) carryOut(action Action) {
	switch a := action.(type) {
	case Propose:
		if u, ok := a.Cmd.(*fsm.UpdateCopy); ok && u.State == fsm.CopyStopping {
			r.stopping = *u
		}
		if r.commitTakes > 0 {
			r.uncommitted = append(r.uncommitted, timedProposal{a, r.now + r.commitTakes})
			return
		}
		a.End(r.apply(a.Cmd), true)
	case FetchUser:
		a.User = 7
		a.End(fsm.Result{}, true)
	case Sync:
		if r.onSync != nil {
			r.onSync()
		}
		r.syncEndsAt = r.now + min(r.syncTakes, a.Within)
		r.endSync = func() { a.End(fsm.Result{}, r.syncTakes <= a.Within) }
	case UpdateVoice:
		r.voiceRequests = append(r.voiceRequests, namesChannel(a.D))
		a.End(fsm.Result{}, true)
	case SlowStart:
		r.slowStarts++
	case Respond:
		r.responses++
	case Skipped:
		r.skipped++
	case Defer:
		a.End(fsm.Result{}, r.onDefer == nil || r.onDefer(a.Interaction.Token))
	case interface{ End(fsm.Result, bool) }:
		a.End(fsm.Result{}, true)
	case Began:
		r.began = append(r.began, r.now)
		r.beganEvents = append(r.beganEvents, a.Entry)
	case Start:
		r.started = append(r.started, a.Copy)
	case Send:
		if a.Message.Op == link.OpStop {
			r.stops = append(r.stops, r.now)
		}
		if a.Message.Op == link.OpBeat {
			r.isPaused = !a.Message.Fresh
		}
	}
}

// identify takes the newest copy as far as its cursor.
func (r *rig) identify() *WorkerCopy {
	c := r.started[len(r.started)-1]
	c.AddLink(nil, link.Message{Process: "main"})
	r.apply(&fsm.BeginCopy{ConsumerRef: c.Ref, ID: c.ID})
	c.Begin(Origin{KeyPrefix: "k"})
	r.run(0) // before it has a connection
	return c
}

// serve makes the newest copy ready.
func (r *rig) serve() *WorkerCopy {
	c := r.identify()
	_, _ = c.AddStream(r.now, nil, Identify{Shards: 1}) // if it fails, the copy doesn't serve
	c.Handle(nil, link.Message{Op: link.OpReady, Shards: []int{0}})
	r.run(0)
	return c
}

// offerElsewhere has another supervisor offer to start the program.
func (r *rig) offerElsewhere() {
	r.apply(&fsm.Up{Node: fsm.NodeRef{ID: "b", Inc: 1}, Weight: 1})
	r.apply(&fsm.Offer{ConsumerRef: rigWorker, Copy: fsm.Copy{
		ID: 1_000_000 + r.index, Node: fsm.NodeRef{ID: "b", Inc: 1}, Supervisor: 2,
	}})
}

func (r *rig) exit(c *WorkerCopy) {
	r.supervisor.Handle(link.Message{Op: link.OpEnded, Copy: c.ID, Why: "exit status 1"})
}

func TestEnds(t *testing.T) {
	for name, tc := range map[string]struct {
		do     func(*rig)
		why    string
		failed bool
		stops  []Time
	}{
		"no contact": {(*rig).offerElsewhere, "the worker didn't connect", true, []Time{time.Minute}},
		"not ready": {func(r *rig) {
			r.offerElsewhere()
			r.identify()
		}, "the worker wasn't", true, []Time{time.Minute + linksWait}},
		"an early exit":  {func(r *rig) { r.exit(r.started[0]) }, "exit status 1 (before the program", true, nil},
		"an early crash": {func(r *rig) { r.exit(r.serve()) }, "exit status 1", true, nil},
		"no add-on": {
			func(r *rig) { r.started[0].life.processesExited(exit{description: "Improper token"}, causeFault) },
			"Improper token (botnode's add-on", true, nil,
		},
		"a refused token, and no exit": {func(r *rig) {
			r.offerElsewhere()
			r.started[0].NoteRefusedToken()
		}, "the worker didn't log in within 1m0s (the node has refused", true, []Time{time.Minute}},
		"a late crash": {func(r *rig) {
			c := r.serve()
			r.run(healthyAfter)
			r.exit(c)
		}, "exit status 1", false, nil},
		"one process exits": {func(r *rig) { r.serve().DropLink(nil) }, "one of the", true, []Time{ownExitWait}},
		"its connection closes": {
			func(r *rig) { r.serve().connections.streams[0].Close() },
			whyDisconnected, true, []Time{linksWait + ownExitWait},
		},
		"a second client": {
			func(r *rig) { _, _ = r.serve().AddStream(r.now, nil, Identify{Shards: 1}) },
			"the worker logged in (IDENTIFY) twice", true, []Time{linksWait},
		},
		"a logout, and nothing more": {
			func(r *rig) { r.serve().Handle(nil, link.Message{Op: link.OpQuit}) },
			"the program logged out", false, []Time{time.Minute + linksWait + ownExitWait},
		},
		"the link ends": {func(r *rig) {
			r.serve()
			r.supervisor.Disconnected()
		}, "lost the connection", false, nil},
		"a SIGTERM": {
			func(r *rig) { r.serve().Handle(nil, link.Message{Op: link.OpLeave}) }, "", false, []Time{ownExitWait},
		},
	} {
		r := newRig()
		tc.do(r)
		c := r.started[len(r.started)-1]
		for r.stopping.ID == 0 && r.now <= time.Minute {
			r.run(time.Second)
		}
		r.run(linksWait + ownExitWait)
		got := r.stopping
		if got.ID != c.ID || !strings.HasPrefix(got.Why, tc.why) || (got.Why == "") != (tc.why == "") ||
			got.Failed != tc.failed || !slices.Equal(r.stops, tc.stops) {
			t.Errorf("%s: %+v, stopped at %v", name, got, r.stops)
		}
	}
}

func TestEndAfterAClosedConnectionSaysWhoStoppedTheProcess(t *testing.T) {
	for exitsAfter, want := range map[time.Duration]string{
		linksWait:                 ": signal: terminated [output]",
		linksWait + 2*ownExitWait: ": " + whyDisconnected + ", so botnode told it to stop: signal: terminated [output]",
	} {
		r := newRig()
		c := r.serve()
		c.connections.streams[0].Close()
		r.run(exitsAfter)
		r.supervisor.Handle(link.Message{Op: link.OpEnded, Copy: c.ID, Why: "signal: terminated: its last line"})
		r.run(0)
		if why := errpattern.WithoutOutput(r.worker().Why, "[output]"); why != want {
			t.Errorf("an exit after %v has the reason %q", exitsAfter, why)
		}
	}
}

func TestBackoffDoubles(t *testing.T) {
	r := newRig()
	for i, wait := range []int64{250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000} {
		r.exit(r.started[i])
		r.run(millis(wait) - 1)
		early := len(r.started)
		r.run(1)
		if early != i+1 || len(r.started) != i+2 {
			t.Fatalf("%d copies just before a wait of %d ms is over, and %d then", early, wait, len(r.started))
		}
	}
}

func TestCommandThatStopsTheWorkerEndsItsBackoff(t *testing.T) {
	r := newRig()
	for i := range 8 {
		r.run(lastBackoff)
		r.exit(r.started[i])
	}
	r.run(0)
	exec := fsm.ExecRef{Bot: rigWorker.Bot, ID: 7, Node: r.Self}
	if res := r.apply(&fsm.StartExec{ExecRef: exec, Alone: true}); res.Code != fsm.OK {
		t.Fatalf("%+v", res)
	}
	r.run(time.Second)
	meanwhile := len(r.started)
	r.apply(&fsm.EndExec{ExecRef: exec})
	r.run(0)
	if meanwhile != 8 || len(r.started) != 9 {
		t.Errorf("%d copies were started until the command's end, and %d just after it", meanwhile, len(r.started))
	}
}

func TestPutOfFilesEndsTheBackoff(t *testing.T) {
	r := newRig()
	for i := range 8 {
		r.run(lastBackoff)
		r.exit(r.started[i])
	}
	r.run(time.Second)
	before := len(r.started)
	set := fileset.Set{}.With(fileset.Changes{"a": {Path: "a"}})
	for write := range (&fsm.WriteFiles{Bot: rigWorker.Bot, To: fsm.ToPut, ID: 1}).Commands(fileset.Set{}, set) {
		r.apply(write)
	}
	r.run(0)
	offered := false
	r.m.View(func(_ uint64, s *fsm.State) { offered = len(consumerOf(s, rigWorker).Copies) > 0 })
	if before != 8 || !offered {
		t.Errorf("%d copies were started before the put; another is offered: %t", before, offered)
	}
}

func TestGate(t *testing.T) {
	for name, tc := range map[string]struct {
		at    Moment
		state fsm.CopyState
		want  error
	}{
		"fresh":          {at: Moment{Now: freshFor - 1, Contact: true}},
		"suspended":      {at: Moment{Now: freshFor, Contact: true}, want: ErrNotFresh},
		"the only voter": {at: Moment{Now: time.Hour, Contact: true, LeadsAlone: true}},
		"no contact":     {want: ErrNotFresh},
		"stopping":       {at: Moment{Contact: true}, state: fsm.CopyStopping}, // for its last words
		"removed":        {at: Moment{Contact: true}, state: fsm.CopyGone, want: ErrStopped},
	} {
		r := newRig()
		c := r.serve()
		r.apply(&fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: tc.state})
		r.m.View(func(_ uint64, s *fsm.State) {
			if err := c.Gate(tc.at, s, nil, false); !errors.Is(err, tc.want) {
				t.Errorf("%s: %v, want %v", name, err, tc.want)
			}
		})
	}
}

// A step may come between the two halves of an IDENTIFY, since its commit makes one due.
func TestCopyWaitsForItsFirstStream(t *testing.T) {
	if newRig().identify().cursor.isFollowing() {
		t.Error("the copy follows the journal without a connection")
	}
	if !newRig().serve().cursor.isFollowing() {
		t.Error("the copy doesn't follow, though its only shard is ready")
	}
}
