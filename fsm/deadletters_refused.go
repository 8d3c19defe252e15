package fsm

import "strings"

// RefusedMark is the prefix of the error of a handler whose request Discord has refused because of a guild or a user.
// The mark is part of the error's text so that it needs no new format: to an older version the event is a dead letter
// (a failed event) like any other.
const RefusedMark = "[refused] "

// RefusedBytes is the memory that a bot's refused dead letters may take. Above that, the leader drops the oldest ones.
// So they usually don't count towards the backlog. Only the part above twice this size counts, which bounds the memory
// if nobody drops them.
const RefusedBytes = 16 << 20

// Refused reports whether Discord has refused all of the letter's handlers. Such a letter doesn't indicate a problem of
// the cluster.
func (d *DeadLetter) Refused() bool {
	return strings.HasPrefix(d.Err, RefusedMark) && 1+strings.Count(d.Err, "; "+RefusedMark) >= len(d.Entry.Handlers)
}

// Memory estimates the memory that the letter uses.
func (d *DeadLetter) Memory() int64 { return d.Entry.memory() + int64(len(d.Err)) }

// RefusedLetters returns how many of the dead letters are Refused, and their memory.
func (j *journal) RefusedLetters() (n int, bytes int64) {
	return j.counts.refused, j.counts.refusedBytes
}
