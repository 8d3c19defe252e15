// Package questions has the time limits of a bot's questions. They are in a package of their own because both the
// author's API and the documented table of limits need them.
package questions

import "time"

const (
	// DefaultWithin is how long there is to answer, unless the question says otherwise.
	DefaultWithin = 10 * time.Minute
	// ShownWithin is how long the handler of a message waits to learn whether the question that the message may answer
	// was shown. After that time, the message counts as the answer.
	ShownWithin = 10 * time.Second
	// MessageKept is how long the id of a question's message is kept after the question is due to time out. It must be
	// kept for a while, since the timer can be late.
	MessageKept = 24 * time.Hour
)
