package cli

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
)

// scripted is a node that answers its requests with the given functions, one after the other. Then it refuses the
// token.
func scripted(answers ...http.HandlerFunc) http.HandlerFunc {
	var asked atomic.Int64
	answers = append(answers, failing(http.StatusUnauthorized, "unauthorized"))
	return func(w http.ResponseWriter, r *http.Request) { answers[min(int(asked.Add(1)), len(answers))-1](w, r) }
}

func failing(status int, code string) http.HandlerFunc {
	e := &errs.APIError{Status: status, Code: code, Message: code}
	return func(w http.ResponseWriter, _ *http.Request) { refuse(w, e) }
}

func saying(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

// TestEventsAfterAKill: the stream breaks anywhere, also before its first event.
func TestEventsAfterAKill(t *testing.T) {
	killed := func(from, text string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if got := r.URL.Query().Get("from"); got != from {
				t.Errorf("asked for %s, want %s", got, from)
			}
			_, _ = io.WriteString(w, text)
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}
	}
	node := scripted(killed("5", "id: 4\n\nid: "), failing(http.StatusServiceUnavailable, "not_ready"),
		killed("5", "id: 5\ndata: {\"pos\":5}\n\nid: 6\ndata: {\"po"), killed("6", "id: 6\ndata: {\"pos\":6}\n\n"))
	code, out, errOut := runAgainst(t, node, "", "events", "-f", "--from", "5", "--json")
	got := regexp.MustCompile(`"pos":\d`).FindAllString(out, -1)
	if code != 1 || !strings.Contains(errOut, "unauthorized") || !slices.Equal(got, []string{`"pos":5`, `"pos":6`}) {
		t.Errorf("%d %s%s", code, out, errOut)
	}
	if code, _, errOut := runAgainst(t, nil, "", "events", "-f"); code != 3 {
		t.Errorf("a node that has never answered: %d %s", code, errOut)
	}
}

// TestWatchSkipsOldValues: a node that has restarted has older values until it has caught up.
func TestWatchSkipsOldValues(t *testing.T) {
	current, old := saying(`{"value":2,"version":2}`), saying(`{"value":1,"version":1}`)
	node := scripted(current, old, failing(http.StatusServiceUnavailable, "no_quorum"), old, current)
	if _, out, errOut := runAgainst(t, node, "", "kv", "watch", "k"); out != "2\t2\n" {
		t.Errorf("%s%s", out, errOut)
	}
}

func TestReshardIsFollowedThroughARestart(t *testing.T) {
	node := scripted(failing(http.StatusNotFound, "not_found"), saying(`{"from":1,"to":2}`),
		failing(http.StatusServiceUnavailable, "not_ready"), saying(`{"from":2,"to":2}`))
	if code, out, errOut := runAgainst(t, node, "", "reshard", "--to", "2"); code != 0 ||
		!strings.Contains(out, "has 2 shards") {
		t.Errorf("%d %s%s", code, out, errOut)
	}
}
