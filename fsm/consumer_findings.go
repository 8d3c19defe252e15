package fsm

import "slices"

// Findings are signs that it is unsafe to run two copies of a worker at once: data that a second process wouldn't
// share, or work that it would repeat. The add-on, which botnode loads into the worker's library, reports them.
// Findings decide nothing: they only make the status warn. Each field names the first finding of its kind, or is "".
type Findings struct {
	StateFile string // the path of a file that the program has read, and then written
	Cache     string // a package that keeps a database in memory
	Database  string // a database that the program has opened while it was a standby
	Job       string // a periodic job or a port, in words that continue "the program ..."
}

// OwnState describes the state of the program that a second process would overwrite, in words that continue "the
// program ...". It returns "" if no such state was found.
func (f *Findings) OwnState() string {
	switch {
	case f.StateFile != "":
		return "keeps state in " + f.StateFile
	case f.Cache != "":
		return "uses " + f.Cache + ", which is made for one process"
	}
	return ""
}

// Overlaps reports whether the copy's successor starts while the copy still runs.
func (c *Copy) Overlaps() bool { return !c.Exclusive && c.Hazard.Level == HazardNone }

// UnsafeOverlap returns the OwnState of a copy that overlaps with its successor, or "".
func (c *Consumer) UnsafeOverlap() string {
	if cp := c.find(func(cp *Copy) bool { return cp.Overlaps() && cp.Findings.OwnState() != "" }); cp != nil {
		return cp.Findings.OwnState()
	}
	return ""
}

func (f *Findings) fields() []*string { return []*string{&f.StateFile, &f.Cache, &f.Database, &f.Job} }

func (f *Findings) wire(x codec) {
	for _, text := range f.fields() {
		x.string(text)
	}
}

// ReportFindings adds to a copy's findings.
//
// Guard: none is needed, because a finding is never replaced.
type ReportFindings struct {
	ConsumerRef
	ID       uint64
	Findings Findings
}

func (c *ReportFindings) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	c.Findings.wire(x)
}

func (c *ReportFindings) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		if cp == nil {
			return noCopy
		}
		reported := c.Findings.fields()
		for i, known := range cp.Findings.fields() {
			if *known == "" {
				*known = shorten(*reported[i])
			}
		}
		return Result{}
	})
}

// allCopies returns the copies of all consumers, in the order in which a snapshot stores them.
func (s *State) allCopies() (all []*Copy) {
	for _, c := range s.allConsumers() {
		for i := range c.Copies {
			all = append(all, &c.Copies[i])
		}
	}
	return all
}

func (s *State) anyFindings() bool {
	return slices.ContainsFunc(s.allCopies(), func(cp *Copy) bool { return cp.Findings != Findings{} })
}

func (s *State) wireFindings(x codec) {
	for _, cp := range s.allCopies() {
		cp.Findings.wire(x)
	}
}
