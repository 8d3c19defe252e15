package drafts

import "time"

const (
	// reportWaitAfter is how long a transaction waits for others before that is reported.
	reportWaitAfter = 10 * time.Second
	// maxWait is how long a transaction waits for others at most. That is well over maxBlockLimit, so it is reached
	// only if a commit never ends. It is safe to stop waiting, since the log checks each commit.
	maxWait = 5 * time.Minute
)

// Wait describes the other transaction that a transaction has been waiting for, for at least reportWaitAfter.
type Wait struct {
	// Key is a key that both transactions use.
	Key string
	// Handler and Pos name the other transaction.
	Handler string
	Pos     uint64
	// State says what the other transaction is doing.
	State string
}

// longWait reports and bounds a transaction's wait for others. The zero value is a wait that hasn't begun.
type longWait struct {
	overdue       chan struct{} // closed after maxWait
	report, bound *time.Timer
}

// begin starts the timers, unless they are running already. awaited describes what t waits for. It is called with the
// drafts' mutex held, and may return nil.
func (w *longWait) begin(t *Txn, awaited func() *Wait) {
	if w.overdue != nil {
		return
	}
	overdue := make(chan struct{})
	w.overdue = overdue
	w.bound = time.AfterFunc(maxWait, func() { close(overdue) })
	w.report = time.AfterFunc(reportWaitAfter, func() {
		t.d.mu.Lock()
		wait := awaited()
		t.d.mu.Unlock()
		if wait != nil && t.OnWait != nil {
			t.OnWait(*wait)
		}
	})
}

func (w *longWait) end() {
	if w.overdue != nil {
		w.report.Stop()
		w.bound.Stop()
	}
}

// awaitedCommit follows the chain of transactions that must commit before t, and describes the one at its head. The
// transactions in between are waiting for that one too.
//
// It doesn't search the queues for the chain's links. All transactions of a backlog get here at about the same time,
// and a thousand such searches would hold the drafts' mutex, and so stop every handler of the node, for many seconds.
func (t *Txn) awaitedCommit() *Wait {
	var head *predecessor
	for next := t.awaits; next.isInPlace(); next = next.txn.awaits {
		head = next
		if head.txn.committing {
			break
		}
	}
	if head == nil {
		return nil
	}
	return &Wait{Key: head.key, Handler: head.txn.handler, Pos: head.txn.entry.Pos, State: head.txn.state()}
}

func (t *Txn) state() string {
	switch {
	case t.running:
		return "running"
	case t.committed:
		return "committed, but not applied on this node"
	}
	return "committing"
}

// awaitedRerun describes a handler that is running alone with one of t's keys: see reserveKeys.
func (t *Txn) awaitedRerun() *Wait {
	for _, key := range t.keys() {
		if other, held := t.d.reruns.owners[key]; held && other != t.id() {
			return &Wait{Key: key, Handler: other.Handler, Pos: other.Pos, State: "running again after conflicts"}
		}
	}
	return nil
}
