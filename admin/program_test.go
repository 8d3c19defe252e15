package admin

import (
	"context"
	"errors"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

type fakePrograms struct{ refusal error }

func (fakePrograms) Program(bot string) api.Program { return api.Program{InGo: bot != ""} }

func (p fakePrograms) MeetRequirements(context.Context, string) error { return p.refusal }

func TestProgramRoutes(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{nil, errs.ErrRefused} {
		backend := newFake(t).backend()
		backend.Programs = fakePrograms{refusal}
		client := api.Client{BaseURL: serve(t, ServerOptions{Backend: backend})}
		if program, err := client.Program(t.Context()); err != nil || !program.InGo {
			t.Errorf("the program is %+v, %v", program, err)
		}
		if err := client.MeetRequirements(t.Context()); !errors.Is(err, refusal) {
			t.Errorf("got %v, want %v", err, refusal)
		}
	}
}
