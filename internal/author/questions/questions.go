// Package questions has the times of a bot's questions, which both the author's API and the table of limits need.
package questions

import "time"

const (
	// DefaultWithin is how long there is to answer, unless the question says otherwise.
	DefaultWithin = 10 * time.Minute
	// ShownWithin is how long a message waits to learn whether the question that it may answer was shown.
	// Afterwards it counts as the answer.
	ShownWithin = 10 * time.Second
	// MessageKept is how long the id of a question's message outlasts the question's time, since a timer can be late.
	MessageKept = 24 * time.Hour
)
