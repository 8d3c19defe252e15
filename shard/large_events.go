package shard

import (
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// errFragmentsLost means that a late fragment of another command has replaced the committed fragments of this command.
// As after any other error, the owner proposes the command again.
var errFragmentsLost = errors.New("replication of a large event was interrupted by another write")

// submit proposes one of the owner's commands. A large event is split into fragments, so that other shards' commands
// can pass in between.
func (ol *ownerLoop) submit(p protocol.Propose, done func(fsm.Result, error)) {
	encoded := fsm.Encode(p.Generation, p.Cmd)
	done = ol.m.countInFlight(len(encoded), done)
	if sharer, ok := ol.m.o.Proposer.(batchingProposer); ok && p.Shared {
		sharer.SubmitShared(encoded, decoding(done))
		return
	}
	events, split := p.Cmd.(*fsm.Events)
	split = split && len(encoded) >= fsm.FragmentsFrom && len(encoded) <= fsm.MaxCommand
	if !split {
		ol.m.submit(encoded, done)
		return
	}
	ol.wg.Go(func() { done(ol.commitFragments(p.Generation, events, encoded)) })
}

// commitFragments commits one fragment after the other, and returns the command's outcome.
func (ol *ownerLoop) commitFragments(
	generation uint64, events *fsm.Events, encoded []byte,
) (res fsm.Result, err error) {
	for fragment := range fsm.Fragments(events, encoded) {
		res, err = ol.m.submitAndWait(fsm.Encode(generation, fragment))
		if err == nil && res.Code == fsm.Conflict {
			err = errFragmentsLost
		}
		if err != nil || !tookEffect(res) || res.C >= fragment.Last {
			break
		}
	}
	return res, err
}

// logTooLarge logs a command that is too large for the replicated log.
func (ol *ownerLoop) logTooLarge(cmd fsm.Command, err error) {
	what := zap.Skip()
	if c, ok := cmd.(*fsm.Events); ok {
		e := &c.Evs[0]
		what = zap.Dict("event", zap.String("type", e.Type), zap.Stringer("guild", e.Guild),
			zap.Int64("seq", e.S), zap.Int("bytes", len(e.Raw)))
	}
	ol.log.Error("payload from Discord is too large for the Raft log",
		zap.String("code", "event_too_large"), what, zap.Error(err))
}
