//go:build unix

package chaos

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// verb is what a client asks of a key.
type verb int

const (
	get verb = iota
	put
	del
	save // a backup is saved
	load // the last backup is restored
)

// op is a request about one key, and what the client learned from the answer.
type op struct {
	client int
	key    string
	verb   verb
	value  string // that is put
	// A conditional write succeeds only if the key has the version match. A match of 0 means that the key must not
	// exist.
	conditional bool
	match       uint64

	call, back time.Duration // when it was sent and answered, since the run began
	unknown    bool          // there was no answer, or the answer says that the outcome is unknown
	conflict   bool          // the key had another version
	found      bool          // of a get
	gotValue   string
	gotVersion uint64 // of the key, read or written
}

func (o op) String() string {
	what := []string{"get", "put " + o.value, "delete", "save", "restore"}[o.verb]
	if o.conditional {
		what += fmt.Sprintf(" if %d", o.match)
	}
	res := fmt.Sprintf("found %v %q version %d", o.found, o.gotValue, o.gotVersion)
	switch {
	case o.unknown:
		res = "unknown"
	case o.conflict:
		res = "conflict"
	}
	return fmt.Sprintf("client %d, %v to %v: %s %s: %s", o.client, o.call, o.back, what, o.key, res)
}

// content is the value and version of a key. sure says that a client was told the version. Otherwise version is only a
// lower bound.
type content struct {
	exists  bool
	value   string
	version uint64
	sure    bool
}

// cell is the state of one key.
type cell struct {
	content
	saved content // in the last backup
	// floor is the highest version that a client has seen. Each later write must get a higher version.
	floor uint64
}

// model specifies a key on which the operations happen one after the other. The store may choose any versions, as long
// as they rise.
var model = porcupine.Model{
	Init:              func() any { return cell{content: content{sure: true}} },
	Step:              func(state, input, _ any) (bool, any) { return step(state.(cell), input.(op)) },
	DescribeOperation: func(input, _ any) string { return input.(op).String() },
}

// step reports whether an operation with its result can come next, and returns the state of the key after it.
func step(c cell, o op) (bool, cell) {
	switch o.verb {
	case get:
		return read(c, o)
	case put:
		return write(c, o, content{exists: true, value: o.value, version: c.floor + 1})
	case del:
		return write(c, o, content{sure: true}) // what isn't there has version 0
	case save:
		c.saved = c.content
	case load:
		c.content = c.saved
	}
	return true, c
}

func read(c cell, o op) (bool, cell) {
	switch {
	case o.unknown:
		return true, c
	case o.found != c.exists, o.found && o.gotValue != c.value, c.sure && o.found && o.gotVersion != c.version:
		return false, c
	case o.found && !c.sure:
		if o.gotVersion < c.version {
			return false, c
		}
		c.version = o.gotVersion
		c.sure = true
		c.floor = max(c.floor, o.gotVersion)
	}
	return true, c
}

func write(c cell, o op, to content) (bool, cell) {
	matches := !o.conditional || !c.sure || o.match == c.version
	next := cell{to, c.saved, c.floor}
	switch {
	case o.unknown && !matches:
		return true, c
	case o.unknown:
		return true, next
	case o.conflict:
		mayHaveOtherVersion := !c.sure || !matches
		return o.conditional && mayHaveOtherVersion, c
	case !matches, o.verb == put && o.gotVersion <= c.floor:
		return false, c
	case o.verb == put:
		next.version = o.gotVersion
		next.sure = true
		next.floor = o.gotVersion
	}
	return true, next
}

// checkLimit bounds the check of a history, whose time is exponential in the
// number of operations that may be concurrent.
const checkLimit = time.Minute

// check reports whether a history is linearizable: whether a store that does one thing at a time could have produced
// it. If not, why shows the history of a key that is wrong. done is false if the check took longer than limit. The
// operations in all, which are backups and restores, happen to every key.
func check(history, all []op, limit time.Duration) (ok, done bool, why string) {
	byKey := map[string][]op{}
	for _, o := range history {
		byKey[o.key] = append(byKey[o.key], o)
	}
	done = true
	deadline := time.Now().Add(limit)
	for key, ops := range byKey {
		ops = append(ops, all...)
		switch porcupine.CheckOperationsTimeout(model, operations(ops), max(time.Millisecond, time.Until(deadline))) {
		case porcupine.Illegal:
			slices.SortFunc(ops, func(a, b op) int { return int(a.call - b.call) })
			why = "the history of " + key + " is not linearizable:"
			for _, o := range ops {
				why += "\n    " + o.String()
			}
			return false, true, why
		case porcupine.Unknown:
			done = false
		}
	}
	return true, done, ""
}

// operations converts a history for porcupine. A write with an unknown outcome may take effect at any later time, even
// after everything else, which is as good as never. A read without an answer tells nothing.
func operations(ops []op) []porcupine.Operation {
	var out []porcupine.Operation
	for _, o := range ops {
		back := int64(o.back)
		if o.unknown {
			back = math.MaxInt64
		}
		if !o.unknown || o.verb != get {
			out = append(out, porcupine.Operation{ClientId: o.client, Input: o, Call: int64(o.call), Output: nil,
				Return: back})
		}
	}
	return out
}
