package admin

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http/pprof"
	runtimepprof "runtime/pprof"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/operator/errs"
)

// Debugger collects diagnostics of a cluster, as far as one node can.
type Debugger interface {
	// DebugBundle writes an archive (zip) with a folder for each node: its status, the end of its log, its
	// goroutines, profiles, configuration and metrics, and no secret. profile is the duration of the CPU profile.
	DebugBundle(ctx context.Context, w io.Writer, profile time.Duration) error
}

// maxProfile is the longest CPU profile: the response has to begin within writeTimeout.
const maxProfile = 30 * time.Second

// seconds reads ?seconds=, how long to take a profile.
func (q *request) seconds(otherwise time.Duration) (time.Duration, error) {
	text := q.URL.Query().Get("seconds")
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(text)
	if d := time.Duration(n) * time.Second; err == nil && n >= 0 && d <= maxProfile {
		return d, nil
	}
	return 0, fmt.Errorf("%w: invalid seconds %q: must be a number from 0 to %.0f",
		errs.ErrBadRequest, text, maxProfile.Seconds())
}

// debugRoutes serve bundles if there is a Debugger.
type debugRoutes struct{ Debugger }

func (r debugRoutes) bundle(q *request) error {
	if r.Debugger == nil {
		return fmt.Errorf("%w: this node doesn't serve debug bundles", errs.ErrNotFound)
	}
	profile, err := q.seconds(5 * time.Second)
	if err != nil {
		return err
	}
	var whole bytes.Buffer // a few MiB at most
	if err := r.DebugBundle(q.Context(), &whole, profile); err != nil {
		return err
	}
	q.w.Header().Set("Content-Type", "application/zip")
	q.headerSent = true
	_, err = q.w.Write(whole.Bytes())
	return err
}

// getProfile responds like net/http/pprof, for `go tool pprof`, but doesn't expose the command line.
func getProfile(q *request) error {
	name := q.PathValue("profile")
	if name == "profile" || name == "trace" {
		if _, err := q.seconds(maxProfile); err != nil {
			return err
		}
	}
	switch {
	case name == "profile":
		pprof.Profile(q.w, q.Request)
	case name == "trace":
		pprof.Trace(q.w, q.Request)
	case runtimepprof.Lookup(name) == nil:
		return errs.WithHint(fmt.Errorf("%w: unknown profile %q", errs.ErrNotFound, name),
			"valid profiles: profile, trace"+profiles())
	default:
		pprof.Handler(name).ServeHTTP(q.w, q.Request)
	}
	return nil
}

// profiles lists the runtime's profiles, each preceded by a comma.
func profiles() (list string) {
	for _, p := range runtimepprof.Profiles() { // sorted by name
		list += ", " + p.Name()
	}
	return list
}
