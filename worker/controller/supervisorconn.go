package controller

import (
	"cmp"
	"context"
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
)

// supervisorConn is the node's connection to a worker.Supervisor. It keeps one copy offered.
type supervisorConn struct {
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
	notBefore time.Time  // of the next offer
	left      leaveScope // the widest Leave that is committed
	toldLeft  bool
}

func newSupervisorConn(h *Host, conn *link.Conn, client clients.Client, settings link.Settings) *supervisorConn {
	bot := cmp.Or(client.Bot, settings.Bot, "default")
	return &supervisorConn{
		host: h, conn: conn, client: client, settings: settings, wake: newSignal(), copies: map[uint64]*Copy{},
		ref: fsm.ConsumerRef{Bot: bot, Consumer: fsm.WorkerConsumer},
	}
}

func (s *supervisorConn) remote() bool { return s.client.Bot != "" }

// run returns when the link has ended.
func (s *supervisorConn) run() {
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
		c.ended("lost the connection to the botnode process that supervises the worker", false)
	}
}

func (s *supervisorConn) listen() {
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
					c.ended(cmp.Or(m.Why, "the worker exited"), true)
				}
			}
		case link.OpLeave:
			s.leaves.Add(1)
			s.wake.raise()
		}
	}
}

func (s *supervisorConn) send(m link.Message) {
	if s.conn.Send(m) != nil {
		_ = s.conn.Close() // which ends listen
	}
}

func (s *supervisorConn) revoked() bool {
	now, known := s.host.o.Keys.ByHash(s.client.Hash)
	return !known || now.Rights&supervisorRights != supervisorRights
}

func (s *supervisorConn) running() (copies []*Copy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.copies {
		copies = append(copies, c)
	}
	return copies
}

// drop forgets a copy that is gone.
func (s *supervisorConn) drop(c *Copy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.copies, c.id)
	s.wake.raise()
}

func (s *supervisorConn) loop(ctx context.Context) {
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
