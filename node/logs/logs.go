// Package logs (not public API) is a node's part of `botnode logs`. It hides the secrets in what the node's workers
// print, keeps that in the node's store (package botlog), and merges the stores of all nodes for a reader. It needs no
// quorum, and puts nothing into the replicated state. See docs/design/logs.md.
package logs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

const (
	// Dir is the subdirectory of a data directory that holds the lines.
	Dir = "worker-output"
	// SearchKind is the kind of the request for a node's lines.
	SearchKind = "logs"
)

// Options configure Logs.
type Options struct {
	botlog.Options
	// InCluster is false for a node that is in no cluster. Any lines that it has are from an earlier one.
	InCluster bool
	State     *replica.Replica
	Peers     *peers.Peers
	// Secrets returns the texts that no line may show, as they are now. Hide removes further ones.
	Secrets func() []string
	Hide    func(string) string
}

// Logs runs a node's store of output, and reads those of all nodes.
type Logs struct {
	o       Options
	store   *botlog.Store // nil if the node keeps no output
	secrets secrets
}

// Open opens a node's store. If the limits turn it off, Open deletes the lines on disk, since nothing would expire or
// erase them any more.
func Open(o Options) *Logs {
	if o.Off() || !o.InCluster {
		if err := o.Folder.Clear(); err != nil {
			o.Log.Warn("can't delete the worker's output that `botnode logs` shows; check the disk",
				zap.String("code", "logs_failed"), zap.Error(err))
		}
	}
	l := &Logs{o: o}
	if !o.Off() {
		l.store = botlog.Open(o.Options)
	}
	return l
}

// Recorder returns the function that takes the lines of a bot's worker; nil if the node keeps none. The function may
// change the lines, never waits for the disk, and must not be called in a view of the state.
func (l *Logs) Recorder() func(bot string, lines ...botlog.Line) {
	if l.store == nil {
		return nil
	}
	return l.add
}

func (l *Logs) add(bot string, lines ...botlog.Line) {
	hide := l.secrets.hider(l.o.Secrets())
	identity := l.identity(bot)
	for i := range lines {
		line := &lines[i]
		line.Bot = identity
		line.Host = botlog.Harmless(line.Host)
		line.Text = botlog.Harmless(l.o.Hide(hide(botlog.WithoutColours(line.Text))))
	}
	l.store.Add(lines...)
}

// identity names a bot in the store. A bot that is added under the name of a removed one has another identity, and so
// doesn't show the lines of that one.
func (l *Logs) identity(bot string) string {
	var first uint64
	_, _ = l.o.State.Bot(bot, func(b *fsm.Bot) { first = b.FirstEpoch() }) // nobody can ask for a bot that is gone
	return fmt.Sprintf("%s/%d", bot, first)
}

// Write writes the lines until ctx ends.
func (l *Logs) Write(ctx context.Context) {
	if l.store != nil {
		l.store.Run(ctx)
	}
}

// Close ends the store, after Write has returned. A node that is killed doesn't write its last lines.
func (l *Logs) Close(killed bool) {
	if l.store == nil {
		return
	}
	if killed {
		l.store.Abandon()
	} else {
		l.store.Close()
	}
}

// Erase removes all of this node's lines. Nobody can tell whom a line concerns, so an erasure of any user takes all.
func (l *Logs) Erase() error {
	if l.store == nil {
		return nil
	}
	return l.store.Erase()
}

// Expire removes this node's lines from before a time.
func (l *Logs) Expire(before time.Time) {
	if l.store != nil {
		l.store.Expire(before)
	}
}

// Answer answers a node's request for this node's lines.
func (l *Logs) Answer(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if req.Logs == nil {
		return peers.Answer{}, errors.New("the request for a worker's output has no query")
	}
	if l.store == nil {
		return peers.Answer{Logs: &botlog.Result{Off: true}}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	res, err := l.store.Search(ctx, *req.Logs)
	return peers.Answer{Logs: &res}, err
}
