package proxy

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// slowAPI is a Discord that answers no POST or GET until it is opened. It answers other methods at once.
type slowAPI struct {
	open    chan struct{}
	arrived atomic.Int64
}

func newSlowAPI(n *bedNode) *slowAPI {
	api := &slowAPI{open: make(chan struct{})}
	trip, err := rest.New(rest.Options{
		BaseURL: "http://discord.example/api/v10", Transport: api, Token: func() string { return "token" },
		GlobalPerSecond: 1 << 20, Memory: bedMemory{n},
	})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(trip.Close)
	n.trip = trip
	return api
}

func (a *slowAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	a.arrived.Add(1)
	if r.Method == http.MethodPost || r.Method == http.MethodGet {
		select {
		case <-a.open:
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
}

// status makes a request that names no event, and returns its status, or 0.
func (c *fakeCopy) status(method, path string, body io.Reader, timeout string) int {
	url := "http://" + c.s.n.server.Addr().String() + "/api/v10" + path
	req, _ := http.NewRequestWithContext(c.t.Context(), method, url, body)
	req.Header = http.Header{"Authorization": {"Bot " + c.key}, "Botnode-Timeout": {timeout}}
	res, err := c.b.http.Do(req)
	if err != nil {
		return 0
	}
	_ = res.Body.Close()
	return res.StatusCode
}

func TestWorkersRequestTimesOutAsInItsLibrary(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		newSlowAPI(b.nodes[0])
		for header, want := range map[string]time.Duration{"15000ms": 15 * time.Second, "": 5 * time.Minute} {
			began := time.Now()
			status := c.status("GET", "/guilds/"+strconv.Itoa(len(header)), nil, header)
			if took := time.Since(began).Round(time.Second); status != http.StatusBadGateway || took != want {
				t.Errorf("timeout %q: %d after %v", header, status, took)
			}
		}
	})
}

func TestWorkersFirstAnswerTimesOut(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		newSlowAPI(b.nodes[0])
		b.command(5)
		e := c.gets("run INTERACTION_CREATE")
		began := time.Now()
		c.wantAnswer(e, "POST", toCallback, `{"type":4}`, "discord_timeout")
		if took := time.Since(began).Round(time.Second); took != 10*time.Second {
			t.Errorf("after %v", took)
		}
	})
}

func TestWorkerMayHaveThousandsOfRequestsOpen(t *testing.T) {
	const requests = 3000
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		api := newSlowAPI(b.nodes[0])
		var all sync.WaitGroup
		var failed atomic.Int64
		for i := range requests {
			all.Go(func() {
				if c.status("GET", "/channels/"+strconv.Itoa(i+1), nil, "") != http.StatusOK {
					failed.Add(1)
				}
			})
			if i%100 == 0 {
				synctest.Wait() // the public listener keeps only so many connections that have sent nothing yet
			}
		}
		wait.Until(t, "all are sent", func() bool { return api.arrived.Load()+failed.Load() == requests })
		close(api.open)
		all.Wait()
		if failed.Load() > 0 {
			t.Errorf("%d requests have failed", failed.Load())
		}
	})
}

// sendSlowly begins messages whose length is unknown, so that each reserves 8 MiB of the buffers. end finishes their
// bodies, and expects that all succeed.
func (c *fakeCopy) sendSlowly(messages int) (end func()) {
	var all sync.WaitGroup
	var bodies []*io.PipeWriter
	for i := range messages {
		body, w := io.Pipe()
		bodies = append(bodies, w)
		all.Go(func() {
			path := "/channels/" + strconv.Itoa(i+1) + "/messages"
			if status := c.status("POST", path, io.MultiReader(strings.NewReader("{}"), body), ""); status != 200 {
				c.t.Errorf("message %d: %d", i, status)
			}
		})
	}
	synctest.Wait()
	return func() {
		for _, w := range bodies {
			_ = w.Close()
		}
		all.Wait()
	}
}

func TestWorkerWaitsForRoomInTheBuffers(t *testing.T) {
	const messages = 40
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		api := newSlowAPI(b.nodes[0])
		end := c.sendSlowly(messages)
		if status := c.status("PATCH", "/channels/1", strings.NewReader("{}"), ""); status != http.StatusOK {
			t.Errorf("a small body beside them: %d", status)
		}
		<-time.After(time.Minute) // longer than a client may pause in a body
		var ended sync.WaitGroup
		ended.Go(end)
		defer ended.Wait()
		defer close(api.open)
		wait.Until(t, "whole messages reserve only their length", func() bool { return api.arrived.Load() > messages })
	})
}

func TestNextCopyWaitsForDiscordsAnswers(t *testing.T) {
	for answerAfter, want := range map[time.Duration]time.Duration{
		7 * time.Second: 7 * time.Second, time.Hour: 30 * time.Second,
	} {
		onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
			api := newSlowAPI(b.nodes[0])
			b.say(guildID(0), "x")
			e := c.gets("run x")
			var request sync.WaitGroup
			defer request.Wait()
			request.Go(func() { c.request(e, "POST", "/guilds/1/roles", `{}`) })
			wait.Until(t, "the request is sent", func() bool { return api.arrived.Load() == 1 })
			defer time.AfterFunc(answerAfter, func() { close(api.open) }).Stop()
			began := time.Now()
			c.kill()
			c.s.expect(link.OpStart)
			if took := time.Since(began).Truncate(time.Second); took != want {
				t.Errorf("with an answer after %v, the next copy starts after %v", answerAfter, took)
			}
		})
	}
}

func TestUsageHasTheRerunThatWaits(t *testing.T) {
	onWorker(t, 1, link.Settings{}, func(t *testing.T, b *bed, c *fakeCopy) {
		b.at -= time.Minute.Milliseconds()
		b.say(guildID(0), "first")
		b.say(guildID(0), "second")
		c.gets("run first", "run second")
		c = c.crash()
		c.gets("active", "run first", "run second")
		c = c.crash()
		waiting := func() time.Duration { return b.nodes[0].server.WorkerUsage()[c.id].RerunWaiting }
		c.gets("active", "run first") // it runs alone
		if got := waiting(); got < time.Minute {
			t.Errorf("the second event has waited for %v", got)
		}
		c.gets("run second")
		if got := waiting(); got != 0 {
			t.Errorf("both events run, but one has waited for %v", got)
		}
	})
}
