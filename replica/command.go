package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// leaderTimeout bounds how long a command waits for a leader: longer than any
	// election takes while a majority lives.
	leaderTimeout = 4 * time.Second
	// conflictBackoff is the pause before a change is retried after a conflict.
	conflictBackoff = 20 * time.Millisecond
)

// Propose proposes a command and returns its result. Its errors are those of package consensus.
func (r *Replica) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	return r.propose(ctx, func(*fsm.State) (fsm.Command, error) { return cmd, nil })
}

// propose proposes the command that build makes from the applied state.
func (r *Replica) propose(ctx context.Context, build func(*fsm.State) (fsm.Command, error)) (fsm.Result, error) {
	var raw []byte
	var err error
	r.View(func(s *fsm.State) {
		var cmd fsm.Command
		if cmd, err = build(s); err == nil {
			raw = fsm.Encode(s.Generation, cmd)
		}
	})
	if err != nil {
		return fsm.Result{}, err
	}
	return r.send(ctx, raw)
}

// send proposes an encoded command.
func (r *Replica) send(ctx context.Context, raw []byte) (fsm.Result, error) {
	b, err := r.o.Log.Propose(ctx, raw)
	if err != nil {
		return fsm.Result{}, err
	}
	return fsm.DecodeResult(b)
}

// Apply proposes the command that build makes from the applied state, and returns once this node has applied the
// command. After any error the command's outcome is unknown.
func (r *Replica) Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error) {
	if !r.o.Log.Member() {
		return fsm.Result{}, ErrNotInCluster
	}
	res, err := r.propose(ctx, func(s *fsm.State) (fsm.Command, error) { return build(s), nil })
	if err != nil {
		return res, err
	}
	// The leader has applied the command. Wait until this node has, too.
	return res, r.Sync(ctx)
}

// AwaitLeader waits up to leaderTimeout for a known leader, so that a command fails fast without a quorum.
func (r *Replica) AwaitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	if pause.Until(ctx, func() bool { return r.o.Log.Leader().Known }) != nil {
		return fmt.Errorf("%w: no leader is known", ErrNoQuorum)
	}
	return nil
}

// Command proposes a command for a caller that waits for the answer, so it gives up after Timeout. It returns nil if
// the command took effect, now or in an earlier attempt, and otherwise an error of this package.
func (r *Replica) Command(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	return r.command(ctx, func(*fsm.State) (fsm.Command, error) { return cmd, nil })
}

// Change is like Command, but builds the command from the applied state. After a conflict it builds the command again
// from the newer state. An error from build ends the retries.
func (r *Replica) Change(ctx context.Context, build func(*fsm.State) (fsm.Command, error)) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	for {
		res, err := r.command(ctx, build)
		if res.Code != fsm.Conflict || pause.For(ctx, conflictBackoff) != nil {
			return res, err
		}
		if err := r.Sync(ctx); err != nil {
			return res, err
		}
	}
}

func (r *Replica) command(ctx context.Context, build func(*fsm.State) (fsm.Command, error)) (fsm.Result, error) {
	if !r.o.Log.Member() {
		return fsm.Result{}, ErrNotInCluster
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := r.AwaitLeader(ctx); err != nil {
		return fsm.Result{}, err
	}
	var refused error // build's error
	res, err := r.propose(ctx, func(s *fsm.State) (cmd fsm.Command, err error) {
		cmd, refused = build(s)
		return cmd, refused
	})
	if refused != nil {
		return res, refused
	}
	return res, outcome(res, err)
}

// outcome converts a proposal's result into an error of this package, or nil if the command took effect.
func outcome(res fsm.Result, err error) error {
	switch {
	case errors.Is(err, consensus.ErrTooLarge):
		return fmt.Errorf("%w: %w", ErrRefused, err)
	case err != nil && consensus.NotAppended(err):
		return fmt.Errorf("%w: %w", ErrNoQuorum, err)
	case errors.Is(err, consensus.ErrUnknownOutcome):
		return fmt.Errorf("%w: timed out waiting for a quorum", ErrUnknownOutcome)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	case res.Code == fsm.OK, res.Code == fsm.Old:
		return nil
	case res.Code == fsm.Conflict:
		return fmt.Errorf("%w: %s", ErrConflict, res.Msg)
	case res.Code == fsm.Fenced:
		return fmt.Errorf("%w: %w: %s", ErrRefused, ErrFenced, res.Msg)
	}
	return fmt.Errorf("%w: %s", ErrRefused, res.Msg)
}
