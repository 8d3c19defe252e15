package fsm

// ReportLoading lets a worker's copy take over while its program still loads its data. The copy then runs new events,
// as it would under a plain supervisor, but its restart or deploy has succeeded only when it has loaded.
//
// Guard: with IsLoading the copy is starting, and without it the copy is loading.
type ReportLoading struct {
	ConsumerRef
	ID        uint64
	IsLoading bool
}

func (c *ReportLoading) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.bool(&c.IsLoading)
}

func (c *ReportLoading) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		switch {
		case cp != nil && c.IsLoading && cp.State == CopyStarting:
			cp.State = CopyReady
			cp.IsLoading = true
		case cp != nil && !c.IsLoading && cp.IsLoading:
			cp.IsLoading = false
			b.noteStarted(consumer, cp)
		default:
			return noCopy
		}
		return Result{}
	})
}

// Loaded returns the active copy, unless its program is still loading.
func (c *Consumer) Loaded() (Copy, bool) {
	if cp, isActive := c.Active(); isActive && !cp.IsLoading {
		return cp, true
	}
	return Copy{}, false
}

// hasWorked reports whether the copy serves, and its program has got through its start.
func (c *Copy) hasWorked() bool { return c.Serves() && !c.IsLoading }

// noteStarted records that a copy's version and release have started, if the copy is active and has loaded.
func (w *Worker) noteStarted(c *Consumer, cp *Copy) {
	if cp.State != CopyActive || cp.IsLoading {
		return
	}
	c.Started = max(c.Started, cp.Version)
	if !cp.IsManager { // a manager runs no events, so its release serves only when one of its parts does
		w.releaseServes(cp.Release)
	}
}
