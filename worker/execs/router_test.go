//go:build unix

package execs_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/worker/execs"
)

// routerOfMike returns the router of a node that runs no commands. It reaches joe, and no other node ever answers.
func (b *bed) routerOfMike() *execs.Router {
	call := func(ctx context.Context, node string, request []byte) ([]byte, error) {
		if node == b.Self().ID {
			return b.router.Handle(ctx, request)
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &execs.Router{Self: "mike", Call: call}
}

func TestAnyNodeAnswersForAnExec(t *testing.T) {
	b := newBedWithStreams(t)
	mike := b.routerOfMike()
	exec, err := mike.Start(t.Context(), b.Self().ID, script)
	b.check(err)
	c := b.clientOf(mike, exec)
	b.process().echo()
	for _, text := range []string{"\xff\x00", "again"} {
		taken := c.send(api.ExecInput{Data: []byte(text)})
		if got := textOf(c.read()); got != text || taken.Bytes != len(text) {
			t.Fatalf("%q with %+v, want %q", got, taken, text)
		}
	}
	b.check(mike.End(t.Context(), exec))
	c.wantEnd(api.ExecEnd{Started: true, ExitCode: terminated, Why: "it was interrupted"})
}

func TestErrorKeepsItsKindBetweenNodes(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		for node, want := range map[string]error{
			"joe": errs.ErrNotFound, "mike": errs.ErrRefused, "robert": errs.ErrUnknownOutcome,
		} {
			began := time.Now()
			err := b.routerOfMike().End(b.Context(), api.Exec{Node: node, ID: 7})
			if !errors.Is(err, want) || time.Since(began) >= api.ExecLease {
				b.Errorf("%s: %v after %v, want %v", node, err, time.Since(began), want)
			}
			if status := errs.ToAPI(err).Status; node == "joe" && status != http.StatusNotFound {
				b.Errorf("the status of %v is %d", err, status)
			}
		}
	})
}

func TestStartThatIsNotAnsweredIsNotRepeated(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		mike := b.routerOfMike()
		mike.Call = func(ctx context.Context, _ string, request []byte) ([]byte, error) {
			_, err := b.router.Handle(ctx, request)
			return nil, errors.Join(err, errors.New("connection reset"))
		}
		if _, err := mike.Start(b.Context(), b.Self().ID, script); !errors.Is(err, errs.ErrUnknownOutcome) {
			b.Errorf("%v", err)
		}
		b.pass(api.ExecLease + time.Second)
		b.wantSteps("StartExec, start, SIGTERM, commit, EndExec")
	})
}
