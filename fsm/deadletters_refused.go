package fsm

import "strings"

// RefusedMark begins the error of a handler whose request Discord has refused because of a guild or
// a user. It is part of the error's text so that it needs no new format: to an older version the
// event is a dead letter like any other.
const RefusedMark = "[refused] "

// RefusedBytes is the memory that a bot's refused letters may take. The leader drops the oldest
// ones above it. Only what exceeds twice as much counts towards the backlog, which bounds the memory
// if nobody drops them.
const RefusedBytes = 16 << 20

// Refused reports whether all of the letter's handlers were refused. Such a letter is no problem of
// the cluster's.
func (d *DeadLetter) Refused() bool {
	return strings.HasPrefix(d.Err, RefusedMark) && 1+strings.Count(d.Err, "; "+RefusedMark) >= len(d.Entry.Handlers)
}

// Memory estimates the memory that the letter uses.
func (d *DeadLetter) Memory() int64 { return d.Entry.memory() + int64(len(d.Err)) }

// RefusedLetters returns how many of the dead letters are Refused, and their memory.
func (j *journal) RefusedLetters() (n int, bytes int64) {
	return j.counts.refused, j.counts.refusedBytes
}
