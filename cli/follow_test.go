package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// following is a command that runs until the test interrupts it.
type following struct {
	t           *testing.T
	out, errOut output
}

func follow(t *testing.T, args ...string) *following {
	f := &following{t: t}
	done := make(chan int)
	go func() {
		done <- Run(t.Context(), Options{Args: args, Stdout: &f.out, Stderr: &f.errOut, LookupEnv: env(nil)})
	}()
	t.Cleanup(func() {
		if code := <-done; code != 0 {
			t.Errorf("%v: exit code %d: %s", args, code, f.errOut.String())
		}
	})
	return f
}

func (f *following) await(text string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 30*time.Second)
	defer cancel()
	all := func() string { return f.out.String() + f.errOut.String() }
	if pause.Until(ctx, func() bool { return strings.Contains(all(), text) }) != nil {
		f.t.Fatalf("never %q:\n%s", text, all())
	}
}

// TestFollowingSurvivesARestart: each event and each value is printed once, those of the time between too.
func TestFollowingSurvivesARestart(t *testing.T) {
	t.Parallel()
	http, peer := testproc.FreeAddr(t), testproc.FreeAddr(t)
	dir, flags := t.TempDir(), []string{"--http-addr", http, "--cluster-addr", peer, "--intents",
		"default,message_content"}
	discord, joe := startReady(t, dir, flags...)
	channel := discord.TextChannels(discord.GuildIDs()[0])[0]
	say := func(n int) {
		if _, err := discord.Say(sim.Say{Channel: channel, Content: fmt.Sprint("said-", n)}); err != nil {
			t.Fatal(err)
		}
	}
	joe.must("kv", "put", "k", "first")
	events, watch := follow(t, "events", "-f", "--from", "1", "--json", "--http", joe.http),
		follow(t, "kv", "watch", "k", "--every", "20ms", "--http", joe.http)
	say(1)
	events.await("said-1")
	watch.await("first")
	joe.terminate()
	say(2)
	events.await("trying again")
	watch.await("trying again")
	joe = startNode(t, discord.APIURL(), "joe", dir, flags...)
	defer joe.terminate()
	joe.must("wait", "--for", "ready")
	say(3)
	joe.must("kv", "put", "k", "second")
	events.await("said-3")
	watch.await("second")
	got := regexp.MustCompile(`said-\d|"gap"`).FindAllString(events.out.String(), -1)
	if !slices.Equal(got, []string{"said-1", "said-2", "said-3"}) {
		t.Errorf("the events are %q", got)
	}
	if strings.Count(watch.out.String(), "\n") != 2 {
		t.Errorf("the values are\n%s", watch.out.String())
	}
}

// scripted returns the address of a node that answers its requests with the given functions, one after the other.
// Then it refuses the token.
func scripted(t *testing.T, answers ...http.HandlerFunc) string {
	var asked atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n := asked.Add(1); int(n) <= len(answers) {
			answers[n-1](w, r)
			return
		}
		failing(http.StatusUnauthorized, "unauthorized")(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func failing(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, `{"error":{"code":%q,"message":%[1]q}}`, code)
	}
}

func saying(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

// TestEventsAfterAKill: the stream breaks anywhere, also before its first event.
func TestEventsAfterAKill(t *testing.T) {
	t.Parallel()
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
	url := scripted(t, killed("5", "id: 4\n\nid: "), failing(http.StatusServiceUnavailable, "not_ready"),
		killed("5", "id: 5\ndata: {\"pos\":5}\n\nid: 6\ndata: {\"po"), killed("6", "id: 6\ndata: {\"pos\":6}\n\n"))
	code, out, errOut := run(t, "", "events", "-f", "--from", "5", "--json", "--http", url)
	got := regexp.MustCompile(`"pos":\d`).FindAllString(out, -1)
	if code != 1 || !strings.Contains(errOut, "unauthorized") || !slices.Equal(got, []string{`"pos":5`, `"pos":6`}) {
		t.Errorf("%d %s%s", code, out, errOut)
	}
	if code, _, errOut := run(t, "", "events", "-f", "--http", "http://127.0.0.1:0"); code != 3 {
		t.Errorf("a node that has never answered: %d %s", code, errOut)
	}
}

// TestWatchSkipsOldValues: a node that has restarted has older values until it has caught up.
func TestWatchSkipsOldValues(t *testing.T) {
	t.Parallel()
	current, old := saying(`{"value":2,"version":2}`), saying(`{"value":1,"version":1}`)
	url := scripted(t, current, old, failing(http.StatusServiceUnavailable, "no_quorum"), old, current)
	if _, out, errOut := run(t, "", "kv", "watch", "k", "--every", "10ms", "--http", url); out != "2\t2\n" {
		t.Errorf("%s%s", out, errOut)
	}
}

func TestReshardIsFollowedThroughARestart(t *testing.T) {
	t.Parallel()
	url := scripted(t, saying(`{"from":1,"to":2}`), failing(http.StatusServiceUnavailable, "not_ready"),
		saying(`{"from":2,"to":2}`))
	if code, out, errOut := run(t, "", "reshard", "--to", "2", "--http", url); code != 0 ||
		!strings.Contains(out, "has 2 shards") {
		t.Errorf("%d %s%s", code, out, errOut)
	}
}
