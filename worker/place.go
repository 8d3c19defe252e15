package worker

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// Cluster is the node, as the keepers of a worker's files and releases use it. proxy.Backend describes the methods.
type Cluster interface {
	View(f func(*fsm.State)) (index uint64)
	Changed() <-chan struct{}
	Sync(ctx context.Context) error
	Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error)
	Self() fsm.NodeRef
}

// Place is where a copy runs.
type Place struct {
	// Release is the number of its release; 0 for the code in Options.Dir.
	Release uint64
	// Dir is its working directory, without links; "" for that of this process.
	Dir string
	// Bin are folders that come first in its PATH, and Env are further variables.
	Bin, Env []string
	// Hide removes the program's own secrets from the lines that say why it has ended. May be nil.
	Hide func(string) string
}

// Keeper has a part in the start and the end of each copy.
type Keeper interface {
	// Open prepares the place, which it may change. ctx ends if the start is called off. An error is the copy's end.
	Open(ctx context.Context, at *Place) (Run, error)
}

// Run is a keeper's side of one copy.
type Run interface {
	// Started follows Open, unless the start fails or is called off.
	Started(Processes)
	// Close is called once, when no process is left. The node learns of the copy's end when it has returned. ctx ends
	// with the link to the node. killed is false only after an exit with status 0.
	Close(ctx context.Context, killed bool)
}

// Processes are those of a running copy. The methods are safe for concurrent use.
type Processes interface {
	// Group is the id of their process group, and of the first of them; 0 once they are ending.
	Group() int
	// Pause sends SIGSTOP. They go on when each Pause has had its Resume.
	Pause()
	Resume()
	// Terminated is when they got SIGTERM, once all have ended after it without being killed; else zero.
	Terminated() time.Time
}

// prepared is a place that the keepers have opened.
type prepared struct {
	Place
	runs []Run
}

// prepare opens the place of a copy. The caller closes the result, even after an error.
func (s *Supervisor) prepare(ctx context.Context, release uint64) (p prepared, err error) {
	p.Release = release
	if s.o.Dir != "" { // without links, so that a copy stays in its folder when a deploy by hand repoints one
		if p.Dir, err = filepath.EvalSymlinks(s.o.Dir); err != nil {
			return p, fmt.Errorf("working directory: %w; if deploys repoint a link, set botnode's PWD to it", err)
		}
	}
	for _, k := range s.o.Keepers {
		run, err := k.Open(ctx, &p.Place)
		if err != nil {
			return p, err
		}
		p.runs = append(p.runs, run)
	}
	return p, nil
}

func (p *prepared) close(ctx context.Context, killed bool) {
	for _, run := range slices.Backward(p.runs) {
		run.Close(ctx, killed)
	}
}
