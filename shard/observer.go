package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// Observer receives the events that operators and authors watch live. Its methods are called on hot paths and must not
// block.
type Observer interface {
	// Arrived is called when events flow again on a shard that was granted to this node.
	Arrived(ref fsm.ShardRef, t Takeover)
	// RunEnded is called after each run of a handler. name is the handler's, or the command's if the handler has
	// several. result is one of the Result constants, and age the time since the event.
	RunEnded(bot, name, result string, age time.Duration)
	// LeaderAnswered is called for each answer that keeps this node fresh. lapsed means that it wasn't fresh before.
	LeaderAnswered(lapsed bool)
	// SilentSince returns since when a process had been dead or unreachable at a given time; zero if it wasn't, or if
	// that is unknown.
	SilentSince(process fsm.NodeRef, at time.Time) time.Time
}

type noObserver struct{}

func (noObserver) Arrived(fsm.ShardRef, Takeover)                 {}
func (noObserver) RunEnded(string, string, string, time.Duration) {}
func (noObserver) LeaderAnswered(bool)                            {}
func (noObserver) SilentSince(fsm.NodeRef, time.Time) time.Time   { return time.Time{} }
