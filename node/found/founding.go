package found

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/replica"
)

// foundingFile exists in a node's directory from the founding of a cluster until that cluster runs its
// bots. So a process that ends in between repeats the pause after its restart.
const foundingFile = "founding"

// Founding tracks when this process founded a cluster, and the pause before that cluster runs its bots.
type Founding struct {
	State *replica.Replica
	Dir   string        // state directory; "" for memory
	Pause time.Duration // 0 for none
	// Lacks names a bot for which the node has no token, or "".
	Lacks func() string

	mu     sync.Mutex // guards what follows
	at     time.Time  // time of the founding, or zero
	ready  time.Time  // start of the pause: when all bot tokens were available
	marked bool       // foundingFile is in Dir
}

// begin notes that a cluster is being made.
func (f *Founding) begin() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Dir != "" {
		if err := durable.WriteFile(f.Dir, foundingFile, nil); err != nil {
			return err
		}
	}
	f.at, f.marked = time.Now(), f.Dir != ""
	return nil
}

// resume restarts a pause that an earlier process didn't finish.
func (f *Founding) resume() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, err := os.Stat(filepath.Join(f.Dir, foundingFile)); f.Dir != "" && err == nil {
		f.at, f.marked = time.Now(), true
	}
}

// Over notes that the cluster runs its bots.
func (f *Founding) Over() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.marked && durable.Remove(f.Dir, foundingFile) == nil {
		f.marked = false
	}
}

// FoundedAt returns when this process founded a cluster, or the zero time.
func (f *Founding) FoundedAt() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at
}

// Held reports whether the cluster that this node has founded is still waiting to run its bots. If this
// node is a member of an older cluster, that cluster's nodes dial it several times a second, and claim
// it during the pause.
func (f *Founding) Held() bool {
	used := false // a process has registered, so the cluster has run its bots, even if a token is missing now
	f.State.View(func(s *fsm.State) { used = len(s.Nodes()) > 0 })
	if used {
		return false
	}
	lacks := f.Lacks() != ""
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.at.IsZero() || f.Pause == 0 {
		return false
	}
	if f.ready.IsZero() && !lacks {
		f.ready = time.Now()
	}
	return lacks || time.Since(f.ready) < f.Pause
}
