package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// mapMemory is a Memory of one node.
type mapMemory struct {
	mu      sync.Mutex
	answers map[string]Remembered
	writes  int
}

func (m *mapMemory) Recall(name string) (Remembered, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	a, ok := m.answers[name]
	return a, ok
}

func (m *mapMemory) Remember(_ context.Context, _ uint64, answers []Remembered, _ string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writes++
	for _, a := range answers {
		m.answers[a.Name] = a
	}
}

func (*mapMemory) Has(string) bool            { return false }
func (*mapMemory) Sync(context.Context) error { return nil }

// slowAPI answers after a second, with a new id and a token.
type slowAPI struct {
	mu   sync.Mutex
	seen []string
}

func (d *slowAPI) RoundTrip(req *http.Request) (*http.Response, error) {
	d.mu.Lock()
	d.seen = append(d.seen, req.Method+" "+strings.TrimPrefix(req.URL.Path, "/api/v10"))
	body := fmt.Sprintf(`{"id":"%d","token":"secret"}`, len(d.seen))
	d.mu.Unlock()
	select {
	case <-time.After(time.Second):
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	answer := io.NopCloser(strings.NewReader(body))
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: answer}, nil
}

type remembering struct {
	*RoundTripper
	api    slowAPI
	memory mapMemory
}

func newRemembering(t *testing.T) *remembering {
	r := &remembering{memory: mapMemory{answers: map[string]Remembered{}}}
	var err error
	if r.RoundTripper, err = New(Options{Transport: &r.api, Memory: &r.memory}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

func (r *remembering) post(ctx context.Context, a *Attempt, path string) (string, error) {
	req, _ := http.NewRequestWithContext(WithAttempt(ctx, a), http.MethodPost, path, strings.NewReader(`{"name":"x"}`))
	req.Header.Set("Content-Type", "application/json")
	res, err := r.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	return string(body), err
}

func eventAttempt() *Attempt { return NewAttempt(AttemptOptions{Handler: "h", Event: 1}) }

func TestRequestOutlastsItsCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRemembering(t)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := r.post(ctx, eventAttempt(), "/guilds/1/channels"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the caller gets %v", err)
		}
		finished := make(chan bool)
		go func() {
			r.Finish(t.Context())
			r.memory.mu.Lock()
			stored := r.memory.writes == 1
			r.memory.mu.Unlock()
			finished <- stored
		}()
		got, err := r.post(t.Context(), eventAttempt(), "/guilds/1/channels")
		if err != nil || !strings.Contains(got, `"id":"1"`) || len(r.api.seen) != 1 {
			t.Errorf("the repeat gets %q, %v; Discord got %q", got, err, r.api.seen)
		}
		if !<-finished {
			t.Error("Finish returns before the answer is stored")
		}
	})
}

func TestTokenOfAWebhookIsNotRemembered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRemembering(t)
		for range 2 {
			got, err := r.post(t.Context(), eventAttempt(), "/channels/5/webhooks")
			if !strings.Contains(got, "secret") {
				t.Errorf("the caller gets %q, %v", got, err)
			}
		}
		if got := fmt.Sprint(r.api.seen); got != "[POST /channels/5/webhooks GET /webhooks/1]" {
			t.Errorf("Discord got %s", got)
		}
		for _, a := range r.memory.answers {
			if string(a.Body) != `{"id":"1"}` {
				t.Errorf("%s is remembered", a.Body)
			}
		}
	})
}

func TestWhenMessagesAreStored(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		messages int
		end      func(*Attempt)
		writes   int
	}{
		"the last run":  {3, (*Attempt).Discard, 0},
		"a failed run":  {3, (*Attempt).Remember, 1},
		"a run of 70 s": {70, (*Attempt).Discard, 1},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			r, a := newRemembering(t), eventAttempt()
			for range c.messages {
				if _, err := r.post(t.Context(), a, "/channels/5/messages"); err != nil {
					t.Fatal(err)
				}
			}
			c.end(a)
			<-time.After(2 * holdFor)
			if r.memory.writes != c.writes {
				t.Errorf("%d writes, want %d", r.memory.writes, c.writes)
			}
		})
	}
}

func TestCallerLearnsThatItsRequestOnlyWaited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRemembering(t)
		first := make(chan error)
		go func() { // a new bucket sends one request at a time
			_, err := r.post(t.Context(), eventAttempt(), "/guilds/1/roles")
			first <- err
		}()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		a := NewAttempt(AttemptOptions{Handler: "other", Event: 2, Waits: &unhurried{}})
		if _, err := r.post(ctx, a, "/guilds/1/roles"); !errors.Is(err, ErrRateLimited) || <-first != nil {
			t.Errorf("the caller gets %v", err)
		}
	})
}
