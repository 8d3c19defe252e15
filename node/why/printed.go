package why

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// printsAfterRun is how long after a run's end a line may still be from that run, as from a timer that it has set. The
// bound is needed, because a restore gives out the positions of events again.
const printsAfterRun = 15 * time.Minute

// addPrinted adds a step to the stories for each line that a worker's listeners have printed.
func (e *Explainer) addPrinted(ctx context.Context, why *api.Why) {
	var nodes []string
	var events []uint64
	var begins []int64
	for _, s := range why.Stories {
		for _, step := range s.Steps {
			if s.Pos != 0 && isWorkerRun(&step) {
				nodes = union(nodes, []string{step.Node})
				events = append(events, s.Pos)
				begins = append(begins, step.AtMS)
			}
		}
	}
	if len(events) == 0 {
		return
	}
	lines, complete := e.Printed(ctx, why.Bot, nodes, events, time.UnixMilli(slices.Min(begins)-1))
	for i := range why.Stories {
		s := &why.Stories[i]
		for _, line := range lines[s.Pos] {
			s.Steps = insertPrinted(s.Steps, &line)
		}
	}
	if !complete {
		why.Missing = append(why.Missing, "some lines that listeners printed may be missing: see `botnode logs`")
	}
}

func isWorkerRun(s *api.Step) bool {
	return s.Kind == "run" && strings.HasPrefix(s.Handler, fsm.ConsumerHandler)
}

// insertPrinted puts a line among the steps of the run that has printed it, by its time.
func insertPrinted(steps []api.Step, line *api.LogLine) []api.Step {
	for i, run := range slices.Backward(steps) {
		latest := run.AtMS + int64(run.TookMS) + printsAfterRun.Milliseconds()
		if !isWorkerRun(&run) || run.Node != line.Node || line.AtMS < run.AtMS || line.AtMS > latest {
			continue
		}
		step := api.Step{
			Kind: "printed", AtMS: line.AtMS, Node: run.Node, Handler: run.Handler, Attempt: run.Attempt,
			Message: "printed: " + line.Text,
		}
		if line.Kind == api.LogDropped {
			step.Message = "printed more, which `botnode logs` shows"
		}
		next := i + 1
		for next < len(steps) && comesBefore(&steps[next], &step) {
			next++
		}
		return slices.Insert(steps, next, step)
	}
	return steps
}

// comesBefore reports whether a step that follows a run belongs to that run, and isn't later than a printed line.
func comesBefore(step, printed *api.Step) bool {
	ofRun := slices.Contains([]string{"request", "printed", "caught"}, step.Kind)
	return ofRun && step.AtMS <= printed.AtMS
}
