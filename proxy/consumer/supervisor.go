package consumer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
)

const (
	// silentAfter ends the link of a remote supervisor. The supervisor gives a node up sooner.
	silentAfter = 3 * time.Second
	// After a copy has failed, the next offer waits for firstBackoff. The wait doubles up to lastBackoff.
	firstBackoff = 250 * time.Millisecond
	lastBackoff  = 30 * time.Second
	// backoffMemory is the time without a failure after which the wait is the first again.
	backoffMemory = 5 * time.Minute
)

// supervisor is the node's end of a supervisor's link. It keeps one copy offered.
type supervisor struct {
	host     *Host
	conn     *link.Conn
	client   clients.Client // empty for the node's own supervisor
	settings link.Settings
	ref      fsm.ConsumerRef
	wake     signal

	freshUntil atomic.Pointer[time.Time]
	leaves     atomic.Int32 // how often it has sent leave
	evicted    atomic.Bool  // the node stops
	vacant     atomic.Bool  // it is leaving or evicted, and has no copy or offer left
	recovered  atomic.Bool  // a copy has run well since the last failure

	mu     sync.Mutex // guards copies
	copies map[uint64]*Copy

	// Owned by the loop.
	user      discord.Snowflake // the bot's
	offer     uint64            // 0 for none
	offered   bool              // the state has had the offer
	version   uint64            // the consumer's
	backoff   time.Duration
	notBefore time.Time // of the next offer
	left      extent    // the widest Leave that is committed
	toldLeft  bool
}

// extent says what a supervisor leaves.
type extent uint8

const (
	nothing extent = iota
	thisNode
	allNodes
)

func newSupervisor(h *Host, conn *link.Conn, client clients.Client, settings link.Settings) *supervisor {
	bot := cmp.Or(client.Bot, settings.Bot, "default")
	return &supervisor{
		host: h, conn: conn, client: client, settings: settings, wake: newSignal(), copies: map[uint64]*Copy{},
		ref: fsm.ConsumerRef{Bot: bot, Consumer: fsm.WorkerConsumer},
	}
}

func (s *supervisor) remote() bool { return s.client.Bot != "" }

// run returns when the link has ended.
func (s *supervisor) run() {
	if s.conn.Send(link.Message{Op: link.OpWelcome}) != nil {
		return
	}
	ctx, cancel := context.WithCancel(s.host.ctx)
	var wg sync.WaitGroup
	wg.Go(func() { s.beat(ctx) })
	wg.Go(func() { s.loop(ctx) })
	s.listen()
	cancel()
	_ = s.conn.Close()
	wg.Wait()
	s.withdraw()
	for _, c := range s.running() {
		c.ended("the link to its supervisor has ended", false)
	}
}

// withdraw removes the offer, before the end of a copy would start it.
func (s *supervisor) withdraw() {
	if s.offer != 0 {
		_, _ = s.host.apply(s.host.ctx, &fsm.UpdateCopy{ConsumerRef: s.ref, ID: s.offer, State: fsm.CopyGone})
		s.host.forget(s.offer) // so a failure is left to the sweep
	}
}

func (s *supervisor) listen() {
	var within time.Duration
	if s.remote() {
		within = silentAfter
	}
	for {
		m, err := s.conn.Receive(within)
		if err != nil {
			return
		}
		switch m.Op {
		case link.OpEnded:
			for _, c := range s.running() {
				if c.id == m.Copy {
					c.ended(cmp.Or(m.Why, "it has ended"), true)
				}
			}
		case link.OpLeave:
			s.leaves.Add(1)
			s.wake.raise()
		}
	}
}

func (s *supervisor) send(m link.Message) {
	if s.conn.Send(m) != nil {
		_ = s.conn.Close() // which ends listen
	}
}

func (s *supervisor) revoked() bool {
	now, known := s.host.o.Keys.Of(s.client.Hash)
	return !known || now.Rights&supervisorRights != supervisorRights
}

func (s *supervisor) running() (copies []*Copy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.copies {
		copies = append(copies, c)
	}
	return copies
}

// drop forgets a copy that is gone.
func (s *supervisor) drop(c *Copy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.copies, c.id)
	s.wake.raise()
}

func (s *supervisor) loop(ctx context.Context) {
	tick := pause.NewTicker(pause.Beat)
	defer tick.Stop()
	for {
		changed := s.host.o.Backend.Changed() // first, so that no change is missed
		s.step(ctx)
		select {
		case <-changed:
		case <-s.wake:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *supervisor) step(ctx context.Context) {
	consumer := s.host.consumer(s.ref)
	if s.offered {
		s.followOffer(&consumer)
	}
	if consumer.Version != s.version { // whoever asks for a restart has changed something
		s.version, s.backoff, s.notBefore = consumer.Version, 0, time.Time{}
	}
	switch {
	case s.leaves.Load() > 0 || s.evicted.Load():
		s.leave(ctx, &consumer)
	case !s.offered && s.fresh() && time.Now().After(s.notBefore):
		s.makeOffer(ctx)
	}
}

// followOffer starts the offered copy when the state says so, and notices when the offer is taken away.
func (s *supervisor) followOffer(consumer *fsm.Consumer) {
	cp, there := consumer.Copy(s.offer)
	switch {
	case there && cp.State == fsm.CopyOffered:
		return
	case there && cp.State < fsm.CopyStopping:
		s.start(cp)
	case there:
		s.host.forget(s.offer)
	default:
		s.host.forget(s.offer)
		if s.recovered.Swap(false) || time.Since(s.notBefore) > backoffMemory {
			s.backoff = 0
		}
		s.backoff = min(max(2*s.backoff, firstBackoff), lastBackoff)
		s.notBefore = time.Now().Add(s.backoff)
	}
	s.offer, s.offered = 0, false
}

func (s *supervisor) makeOffer(ctx context.Context) {
	if s.user = s.botUser(ctx); s.user == 0 {
		s.notBefore = time.Now().Add(time.Second)
		return
	}
	if s.offer == 0 {
		s.offer = s.host.newID()
	}
	res, err := s.host.apply(ctx, &fsm.Offer{ConsumerRef: s.ref, Copy: fsm.Copy{
		ID: s.offer, Node: s.host.o.Backend.Self(), Supervisor: s.settings.Supervisor, Where: s.settings.Name,
		WantsStandby: s.settings.Standby, Exclusive: s.settings.Exclusive,
	}})
	if s.offered = err == nil && res.Code == fsm.OK; !s.offered {
		s.notBefore = time.Now().Add(time.Second)
	}
}

func (s *supervisor) start(cp fsm.Copy) {
	c := newCopy(s.host, s.ref, cp.ID, s.settings)
	c.supervisor, c.standby = s, cp.Standby
	key := c.issueKey(s.user)
	s.mu.Lock()
	s.copies[c.id] = c
	s.mu.Unlock()
	c.start(key)
}

// leave has the copies replaced, and tells the supervisor when they have ended.
func (s *supervisor) leave(ctx context.Context, consumer *fsm.Consumer) {
	cmd, wanted, leaves := &fsm.Leave{ConsumerRef: s.ref, Supervisor: s.settings.Supervisor}, allNodes, s.leaves.Load()
	if leaves == 0 {
		cmd.Node, wanted = s.host.o.Backend.Self(), thisNode
	}
	if s.left < wanted {
		if _, err := s.host.apply(ctx, cmd); err != nil {
			return
		}
		if s.offer != 0 && !s.offered { // its outcome is unknown
			s.host.forget(s.offer)
			s.offer = 0
		}
		s.left = wanted
		s.wake.raise()
		return
	}
	copies := s.running()
	if leaves > 1 {
		for _, c := range copies {
			c.drainNow()
		}
	}
	// If all nodes stop at once, the one with the active copy needs the others' votes until it has drained.
	needed := !s.remote() && leaves < 2 && slices.ContainsFunc(consumer.Copies, func(cp fsm.Copy) bool {
		return cp.Leaving && cp.Serves()
	})
	if len(copies) > 0 || s.offer != 0 || needed {
		return
	}
	s.vacant.Store(true)
	if leaves > 0 && !s.toldLeft {
		s.toldLeft = true
		s.send(link.Message{Op: link.OpLeft})
	}
}
