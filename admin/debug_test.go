package admin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// debugger has a short bundle.
type debugger struct{}

func (debugger) DebugBundle(_ context.Context, w io.Writer, profile time.Duration) error {
	if profile == 0 {
		return errs.ErrNotReady
	}
	_, err := io.WriteString(w, "a bundle of "+profile.String())
	return err
}

func TestDebugBundle(t *testing.T) {
	t.Parallel()
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: newFake(t).backend(), Debugger: debugger{}})}
	var got bytes.Buffer
	if n, err := c.DebugBundle(t.Context(), &got, 2*time.Second); err != nil || n != 14 || got.String() != "a bundle of 2s" {
		t.Errorf("%d, %v, %q", n, err, &got)
	}
	for profile, want := range map[time.Duration]error{0: errs.ErrNotReady, time.Minute: errs.ErrBadRequest, -time.Second: errs.ErrBadRequest} {
		if _, err := c.DebugBundle(t.Context(), &got, profile); !errors.Is(err, want) {
			t.Errorf("%v: %v, want %v", profile, err, want)
		}
	}
}

func TestProfiles(t *testing.T) {
	t.Parallel()
	base := serve(t, ServerOptions{Backend: newFake(t).backend()}) + "/v1/debug/pprof/"
	for name, want := range map[string]struct {
		status int
		text   string
	}{
		"heap":                 {http.StatusOK, "\x1f\x8b"},
		"goroutine?debug=2":    {http.StatusOK, "goroutine "},
		"profile?seconds=1":    {http.StatusOK, "\x1f\x8b"},
		"profile?seconds=3600": {http.StatusBadRequest, "seconds"},
		"cmdline":              {http.StatusNotFound, "valid profiles: profile, trace, allocs, "},
	} {
		if got := ask(t, http.MethodGet, base+name, ""); got.status != want.status || !strings.Contains(string(got.body), want.text) {
			t.Errorf("%s: %d %.200q", name, got.status, got.body)
		}
	}
}
