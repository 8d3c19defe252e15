package fsm

import "strings"

// Apply stores these reasons, so they are part of the state's digest and must be the same in every version.
const (
	reasonRunnerDied    = "its runner died or fell silent again while it ran alone"
	reasonWorkerCrashed = "three processes ended while it ran"
	reasonNodeEnded     = "its node has ended"
)

// GivenUpReason tells users why an entry is GivenUp.
const GivenUpReason = "nodes repeatedly crashed or hung while handling this event, even when it ran alone"

// shownReasons rewords the stored reasons for users.
var shownReasons = strings.NewReplacer(
	reasonRunnerDied, GivenUpReason,
	reasonWorkerCrashed, "the worker crashed three times while handling this event",
	reasonNodeEnded, "the node that ran the worker went down",
)

// Reason returns the dead letter's error as it is shown to users.
func (d *DeadLetter) Reason() string { return shownReasons.Replace(d.Err) }

// LastCrash returns the cause of the last crash as it is shown to users, or "".
func (c *Consumer) LastCrash() string { return shownReasons.Replace(c.Why) }

// Reason returns the cause of the loss as it is shown to users.
func (l *Loss) Reason() string { return shownReasons.Replace(l.Why) }
