package admin

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

type fakePrograms struct{ refusal error }

func (fakePrograms) Program(bot string) api.Program { return api.Program{InGo: bot != ""} }

func (p fakePrograms) MeetRequirements(context.Context, string) error { return p.refusal }

func (*fake) NewErrors(_ string, trial time.Duration, served []string) []api.NewError {
	return []api.NewError{{Evidence: fmt.Sprint(trial, served)}}
}

func TestProgramRoutes(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{nil, errs.ErrRefused} {
		backend := newFake(t).backend()
		backend.Programs = fakePrograms{refusal}
		client := api.Client{BaseURL: serve(t, ServerOptions{Backend: backend})}
		if program, err := client.Program(t.Context()); err != nil || !program.InGo {
			t.Errorf("the program is %+v, %v", program, err)
		}
		found, err := client.NewErrors(t.Context(), time.Minute, []string{"a", "b"})
		if err != nil || found[0].Evidence != "1m0s [a b]" {
			t.Errorf("the new errors are %+v, %v", found, err)
		}
		if _, err := client.NewErrors(t.Context(), -time.Second, nil); !errors.Is(err, errs.ErrBadRequest) {
			t.Errorf("a negative trial gives %v", err)
		}
		if err := client.MeetRequirements(t.Context()); !errors.Is(err, refusal) {
			t.Errorf("got %v, want %v", err, refusal)
		}
	}
}

func TestTrialOfABuild(t *testing.T) {
	t.Parallel()
	client := api.Client{BaseURL: serve(t, ServerOptions{Backend: newFake(t).backend()})}
	for _, tt := range []struct {
		trial api.BuildTrial
		want  error
	}{
		{api.BuildTrial{Build: "b", Served: []string{"a"}, ForMS: 1000}, nil},
		{api.BuildTrial{Build: "c", Served: []string{"b", "a"}, ForMS: 1000}, nil},
		{api.BuildTrial{ForMS: 1000}, errs.ErrBadRequest},
		{api.BuildTrial{Build: "b"}, errs.ErrBadRequest},
		{api.BuildTrial{Build: "b", ForMS: maxTrialMS + 1}, errs.ErrBadRequest},
		{api.BuildTrial{Build: "b", Served: make([]string, 2000), ForMS: 1000}, errs.ErrBadRequest},
	} {
		if err := client.BeginTrial(t.Context(), tt.trial); !errors.Is(err, tt.want) {
			t.Errorf("%s for %d ms: got %v, want %v", tt.trial.Build, tt.trial.ForMS, err, tt.want)
		}
	}
}
