//go:build unix

package scenario

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// requestName is how publicBot names a request: the event, and a word for what it does.
var requestName = regexp.MustCompile(`\be\d+-[a-z]+`)

// request is a REST request that the simulator has answered.
type request struct {
	pid                int // of the sender, if it tells
	received, answered time.Time
	status             int
	code               int // Discord's code of the error
	retryAfter         time.Duration
	id                 sim.ID // of the object in the answer
}

func (r request) succeeded() bool { return r.status < http.StatusMultipleChoices }

// requestLog knows what the ledger doesn't: the name of each request, and the process that sent it.
type requestLog struct {
	mu     sync.Mutex // guards what follows
	byName map[string][]request
}

// publicBots starts three nodes of publicBot, and waits until they serve its commands.
func publicBots(t *testing.T, o sim.Options) (*cluster, *requestLog) {
	t.Helper()
	o.Shards, o.MaxConcurrency, o.ReplayBuffer, o.KeepSent = 3, 3, 3000, 1
	c, log := newCluster(t, o), &requestLog{byName: map[string][]request{}}
	c.Program.Bot, c.API = publicBot, log.serve(c)
	c.Three()
	wait.Until(c.T, "the commands are registered", func() bool { return len(c.Sim.Commands(0)) > 0 })
	return c, log
}

// serve passes requests on to the simulator and records them. It returns the URL of the API.
func (l *requestLog) serve(c *cluster) string {
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen := request{received: time.Now()}
		seen.pid, _ = strconv.Atoi(r.Header.Get("Process-Id"))
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // an incomplete request has no effect
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		answer := httptest.NewRecorder()
		c.Sim.ServeHTTP(answer, r)
		l.add(requestName.FindString(r.Header.Get("X-Audit-Log-Reason")+" "+string(body)), seen, answer)
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		_, _ = w.Write(answer.Body.Bytes()) // the node may be dead
	})}
	ln := c.Listen()
	go func() { _ = s.Serve(ln) }() // until Close
	c.T.Cleanup(func() { _ = s.Close() })
	return "http://" + ln.Addr().String() + strings.TrimPrefix(c.Sim.APIURL(), c.Sim.URL())
}

// add records a request. Of those without a name it keeps only the failed ones.
func (l *requestLog) add(name string, r request, answer *httptest.ResponseRecorder) {
	var body struct {
		ID         string  `json:"id"`
		Code       int     `json:"code"`
		RetryAfter float64 `json:"retry_after"`
	}
	_ = json.Unmarshal(answer.Body.Bytes(), &body) // other answers have none of these
	r.answered, r.status, r.code, r.id = time.Now(), answer.Code, body.Code, sim.ParseID(body.ID)
	r.retryAfter = time.Duration(body.RetryAfter * float64(time.Second))
	if name == "" && r.succeeded() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	name = strings.Clone(name) // or it would keep the whole body
	l.byName[name] = append(l.byName[name], r)
}

// successes returns the successful requests of a name, in the order of their answers.
func (l *requestLog) successes(name string) []request {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.byName[name]), func(r request) bool { return !r.succeeded() })
}

func (l *requestLog) all() map[string][]request {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.byName)
}

// shown returns the messages that users saw, by their names.
func (c *cluster) shown() map[string][]sim.Posted {
	byName := map[string][]sim.Posted{}
	for _, p := range c.Sim.Ledger().Posted() {
		if name := requestName.FindString(p.Content); !p.Deduped {
			byName[name] = append(byName[name], p)
		}
	}
	return byName
}

// stringOptions returns a command's options for pairs of a name and a value.
func stringOptions(pairs ...string) (options []map[string]any) {
	for pair := range slices.Chunk(pairs, 2) {
		options = append(options, map[string]any{"name": pair[0], "value": pair[1]})
	}
	return options
}

// none fails the test if there are faults, and shows the first of them.
func none(t testing.TB, what string, faults []string) {
	t.Helper()
	if len(faults) > 0 {
		t.Errorf("%d %s:\n%s", len(faults), what, strings.Join(faults[:min(len(faults), 20)], "\n"))
	}
}
