package sim

import (
	"slices"
	"time"
)

// InteractionRecord is one interaction and what became of it.
type InteractionRecord struct {
	ID      ID        `json:"id"`
	At      time.Time `json:"at"`
	Guild   ID        `json:"guild"`
	Channel ID        `json:"channel"`
	User    ID        `json:"user"`
	Name    string    `json:"name,omitempty"`
	// Answered is the time of the first answer, even a deferred or late one; zero if there was
	// none.
	Answered time.Time `json:"answered,omitzero"`
	// Acked says that Discord accepted an answer.
	Acked bool `json:"acked"`
	// Replies counts the first answers that were no deferrals, the refused ones too.
	Replies int `json:"replies"`
}

// took is the time to the first answer.
func (r *InteractionRecord) took() time.Duration { return r.Answered.Sub(r.At) }

// interactionLog is the records and the score; the ledger's lock guards it.
type interactionLog struct {
	list  []InteractionRecord
	index map[ID]int // positions in list
	again int        // 40060: acknowledged before
	late  int        // 10062: too late, or never known
}

// InteractionSummary is the score of the interactions at one moment.
type InteractionSummary struct {
	// Sent is the number of interactions; Acked is how many were acknowledged.
	Sent  int `json:"sent"`
	Acked int `json:"acked"`
	// Unacked lists those that weren't.
	Unacked []ID `json:"unacked"`
	// Unanswered counts the interactions that got no answer, not even a late one.
	Unanswered int `json:"unanswered"`
	// In3s counts the interactions whose first answer came within 3 s, regardless of
	// Options.AckWindow.
	In3s int `json:"in_3s"`
	// P50MS, P99MS and MaxMS describe the time to the first answer, late ones included.
	P50MS float64 `json:"p50_ms"`
	P99MS float64 `json:"p99_ms"`
	MaxMS float64 `json:"max_ms"`
	// Again counts callbacks to an acknowledged interaction (40060), Late those
	// to one that was unknown or too old (10062).
	Again int `json:"again"`
	Late  int `json:"late"`
}

func (a *interactionLog) summary(began time.Time) InteractionSummary {
	s := InteractionSummary{Again: a.again, Late: a.late, Unacked: []ID{}}
	var times []time.Duration
	for i := range a.list {
		r := &a.list[i]
		if r.At.Before(began) {
			continue
		}
		s.Sent++
		if r.Acked {
			s.Acked++
		} else {
			s.Unacked = append(s.Unacked, r.ID)
		}
		if r.Answered.IsZero() {
			s.Unanswered++
			continue
		}
		times = append(times, r.took())
		if r.took() <= 3*time.Second {
			s.In3s++
		}
	}
	s.P50MS, s.P99MS, s.MaxMS = percentiles(times)
	return s
}

// interact records an interaction, and returns how many messages were posted before it.
func (l *Ledger) interact(r InteractionRecord) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acts.index == nil {
		l.acts.index = map[ID]int{}
	}
	l.acts.index[r.ID] = len(l.acts.list)
	l.acts.list = append(l.acts.list, r)
	return len(l.posted)
}

// ack records an answer to an interaction, with its callback type, and Discord's error code or 0. id is 0 for an
// unknown interaction.
func (l *Ledger) ack(id ID, callback, code int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i, known := l.acts.index[id]; known {
		r := &l.acts.list[i]
		if r.Answered.IsZero() {
			r.Answered = time.Now()
		}
		r.Acked = r.Acked || code == 0
		if callback != CallbackDeferred && callback != CallbackDeferredUpdate {
			r.Replies++
		}
	}
	switch code {
	case 40060:
		l.acts.again++
	case 10062:
		l.acts.late++
	}
	l.wakeLocked()
}

// Interactions is every interaction so far.
func (l *Ledger) Interactions() []InteractionRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acts.list)
}
