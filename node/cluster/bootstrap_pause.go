package cluster

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/durable"
)

// bootstrapFile exists in a node's directory from the bootstrap of a cluster until that cluster runs its
// bots. So a process that ends in between repeats the pause after its restart.
const bootstrapFile = "founding"

// bootstrapPause is the time between a cluster's bootstrap and the start of its bots. It keeps two clusters from
// running one bot: another node may be bootstrapping at the same moment, or this node may be a member of an older
// cluster that has lost its disk.
type bootstrapPause struct {
	o *Options

	mu     sync.Mutex // guards what follows, and bootstrapFile; no other lock is taken under it
	at     time.Time  // time of the bootstrap, or zero
	ready  time.Time  // start of the pause: when all bot tokens were available
	marked bool       // bootstrapFile is in Dir
}

// begin notes that a cluster is being made.
func (p *bootstrapPause) begin() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.o.Dir != "" {
		if err := durable.WriteFile(p.o.Dir, bootstrapFile, nil); err != nil {
			return err
		}
	}
	p.at = time.Now()
	p.marked = p.o.Dir != ""
	return nil
}

// resume restarts a pause that an earlier process didn't finish.
func (p *bootstrapPause) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := os.Stat(filepath.Join(p.o.Dir, bootstrapFile)); p.o.Dir != "" && err == nil {
		p.at = time.Now()
		p.marked = true
	}
}

// end notes that the cluster runs its bots.
func (p *bootstrapPause) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.marked && durable.Remove(p.o.Dir, bootstrapFile) == nil {
		p.marked = false
	}
}

// bootstrappedAt returns when this process bootstrapped a cluster, or the zero time.
func (p *bootstrapPause) bootstrappedAt() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at
}

// active reports whether the cluster that this node has bootstrapped is still waiting to run its bots. If this node is
// a member of an older cluster, that cluster's nodes dial it several times a second, and so claim it (see claims)
// before the pause is over.
func (p *bootstrapPause) active() bool {
	// Once a process has registered, the cluster has run its bots, and the pause is over even if a token is missing
	// now.
	used := false
	p.o.State.View(func(s *fsm.State) { used = len(s.Nodes()) > 0 })
	if used {
		return false
	}
	lacks := p.o.Bots.LacksToken() != ""
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at.IsZero() || p.o.BootstrapPause == 0 {
		return false
	}
	if p.ready.IsZero() && !lacks {
		p.ready = time.Now()
	}
	return lacks || time.Since(p.ready) < p.o.BootstrapPause
}
