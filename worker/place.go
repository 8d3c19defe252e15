package worker

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// Cluster is a node's access to the replicated state, as the packages below worker/ use it. proxy.Backend describes the
// methods.
type Cluster interface {
	View(f func(*fsm.State)) (index uint64)
	Changed() <-chan struct{}
	Sync(ctx context.Context) error
	Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error)
	Self() fsm.NodeRef
}

// Place is the folder and the environment in which a copy (one run of the worker's program) is started.
type Place struct {
	// Release is the number of the deployed version of the code that the copy runs; 0 for the code in Options.Dir.
	Release uint64
	// Dir is the copy's working directory, without symbolic links; "" for the supervisor's own.
	Dir string
	// Command is the release's own command, which replaces Options.Command. May be nil.
	Command []string
	// Files are the paths that are replicated at the copy's start, relative to Dir. The Keeper only reads them.
	Files []string
	// Bin are folders that come first in the copy's PATH.
	Bin []string
	// Env are further variables for the copy, as NAME=value.
	Env []string
	// Variables are those of `botnode env`, as NAME=value. They count as the supervisor's own, and win over those.
	Variables []string
	// Moved are the replicated paths that were moved from the node's working directory into Dir for this copy.
	Moved []string
	// Part and Spreads are those of the node's link.OpStart.
	Part    *link.Part
	Spreads bool
	// Overlap is link.Settings.Overlap, as it is in force at the start.
	Overlap bool
	// IsExec says that the place is for an operator's command, which may share it with a copy.
	IsExec bool
	// EndExec ends that command, and tells its user why. It doesn't wait, and may be nil.
	EndExec func(why error)
	// Hide removes the program's own secrets from the lines that say why the copy has ended. May be nil.
	Hide func(string) string
	// Output takes each line that the copy prints, even a blank one, and never waits. May be nil.
	Output func(Line)
}

// Keeper owns the folder in which copies start. worker/folder has the only one.
type Keeper interface {
	// Open prepares the place for one copy, and may change its fields. ctx ends if the start is called off. After an
	// error the copy isn't started, and the error is reported as the reason for its end. The caller closes the Run even
	// then, since undoing a start may take longer than ctx lasts.
	Open(ctx context.Context, at *Place) (Run, error)
}

// Run is what a Keeper holds for one copy, from Open to Close.
type Run interface {
	// Started is called when the copy's program has started. It isn't called if the start fails or is called off.
	Started(Processes)
	// Close is called once, when none of the copy's processes is left. The node learns of the copy's end only when
	// Close has returned. ctx ends with the link to the node. killed is false only after an exit with status 0.
	Close(ctx context.Context, killed bool)
}

// Processes are the processes of a running copy. The methods are safe for concurrent use.
type Processes interface {
	// Group returns the id of their process group, which is also the id of the first process. It returns 0 once they
	// are ending.
	Group() int
	// Pause sends SIGSTOP. The processes go on when each call of Pause has had its Resume.
	Pause()
	Resume()
	// Terminated returns when the processes got SIGTERM, if all of them have then ended without being killed. Otherwise
	// it returns the zero time.
	Terminated() time.Time
}

// EmptyRun is a Run that holds nothing.
type EmptyRun struct{}

// Started implements Run.
func (EmptyRun) Started(Processes) {}

// Close implements Run.
func (EmptyRun) Close(context.Context, bool) {}

// prepare has the keeper open the place of a copy. The caller closes the result, even after an error.
func (s *Supervisor) prepare(ctx context.Context, at *Place) (_ Run, err error) {
	if s.o.Dir != "" {
		// The links are resolved now, so that a copy stays in its folder if somebody points a link at newer code.
		if at.Dir, err = filepath.EvalSymlinks(s.o.Dir); err != nil {
			err = fmt.Errorf("working directory: %w; if deploys repoint a link, set botnode's PWD to it", err)
			return EmptyRun{}, err
		}
	}
	if s.o.Keeper == nil {
		return EmptyRun{}, nil
	}
	at.Overlap = s.nodes[0].inForce.Load().Overlap // a supervisor with a keeper has only its own node
	return s.o.Keeper.Open(ctx, at)
}
