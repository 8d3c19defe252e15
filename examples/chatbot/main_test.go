package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// model is an endpoint that counts its calls. It writes a word a second.
type model struct {
	words int

	mu   sync.Mutex
	busy time.Time           // until then it answers 409
	keys map[string][]string // of the calls, by question
}

func (m *model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct{ Messages []turn }
	if json.NewDecoder(r.Body).Decode(&body) != nil || r.Header.Get("Authorization") != "Bearer secret" {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	question := body.Messages[len(body.Messages)-1].Content
	if !m.accept(question, r.Header.Get("Idempotency-Key")) {
		w.WriteHeader(http.StatusConflict)
		return
	}
	for word := range strings.SplitAfterSeq(m.answer(question, len(body.Messages)-1), " ") {
		_, _ = fmt.Fprintf(w, "data: {\"choices\":[{\"delta\":{\"content\":%q}}]}\n\n", word)
		if http.NewResponseController(w).Flush() != nil || pause.For(r.Context(), time.Second) != nil {
			return
		}
	}
	_, _ = fmt.Fprint(w, "data: [DONE]\n\n")
}

func (m *model) accept(question, key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Now().Before(m.busy) {
		return false
	}
	m.keys[question] = append(m.keys[question], key)
	return true
}

func (m *model) stayBusy(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.busy = time.Now().Add(d)
}

func (m *model) answer(question string, turnsBefore int) string {
	return fmt.Sprintf("re:%s:%d%s", question, turnsBefore, strings.Repeat(" word", m.words-1))
}

func (m *model) calls(question string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.keys[question])
}

// conversation is a user in a thread of the bot, on three nodes.
type conversation struct {
	*botnodetest.Cluster
	model *model
	user  *botnodetest.User
}

func converse(t *testing.T, words int) conversation {
	t.Helper()
	m, host := &model{words: words, keys: map[string][]string{}}, memnet.New().Host()
	url := "http://" + simtest.Serve(t, host, m)
	ai := &chat{URL: url, APIKey: "secret", Quota: 4, client: *simtest.Client(t, host)}
	tb := botnodetest.Start(t, func() *botnode.Bot { return newBot(ai) }, botnodetest.Nodes(3), botnodetest.Shards(1),
		botnodetest.Latency(100*time.Millisecond), botnodetest.Timeout(5*time.Minute))
	user := tb.Member(0)
	user.Say("not in a thread").ExpectNone()
	user.Command("chat", nil).ExpectContains("Ask me in")
	return conversation{tb, m, user.In(tb.CreatedChannels()[0].ID())}
}

func (c conversation) answers() []string {
	return slices.DeleteFunc(c.History(c.user.Channel), func(s string) bool { return !strings.HasPrefix(s, "re:") })
}

// Four questions are asked at once. Something goes wrong in the middle of each answer.
func TestCallsForEachQuestion(t *testing.T) {
	move := func(c conversation) {
		c.MoveShard(0, c.Nodes()[(slices.Index(c.Nodes(), c.Owner(0))+1)%3])
	}
	for name, tt := range map[string]struct {
		words, calls int
		fault        func(conversation)
	}{
		"nothing": {8, 1, func(conversation) {}},
		"conflicts": {8, 1, func(c conversation) {
			other, _ := json.Marshal(make([]turn, 2*len(c.answers())-2))
			c.PutKV("chat/"+c.user.Channel.String(), string(other)+" ")
		}},
		"errors": {8, 1, func(c conversation) {
			_ = c.Discord().Inject(sim.Fault{Kind: "rest_error", Status: 500, Count: 10})
		}},
		"moves": {40, 1, move},
		"rolling restarts": {15, 1, func(c conversation) {
			owner := c.Owner(0)
			c.Stop(owner)
			c.Restart(owner)
		}},
		"kills, while the endpoint works on": {8, 2, func(c conversation) {
			c.model.stayBusy(20 * time.Second)
			owner := c.Owner(0)
			c.Kill(owner)
			c.Restart(owner)
		}},
		"kills": {8, 2, func(c conversation) {
			owner := c.Owner(0)
			c.Kill(owner)
			c.Restart(owner)
		}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c, questions := converse(t, tt.words), []string{"a", "b", "c", "d"}
			var want []string
			for n, question := range questions {
				c.user.Say(question)
				want = append(want, c.model.answer(question, 2*n))
			}
			for n := range questions {
				wait.Until(t, "the next answer begins", func() bool { return len(c.answers()) > n })
				if !strings.HasSuffix(c.answers()[n], " …") {
					t.Fatalf("answer %d is complete before the fault", n)
				}
				tt.fault(c)
			}
			c.Settle()
			if got := c.answers(); !slices.Equal(got, want) {
				t.Errorf("the thread shows %q, want %q", got, want)
			}
			for _, question := range questions {
				if keys := c.model.calls(question); len(keys) != tt.calls || keys[0] != keys[len(keys)-1] {
					t.Errorf("%s: calls with the keys %q, want %d with one key", question, keys, tt.calls)
				}
			}
			c.user.Say("e").ExpectContains("Your quota is used up")
			if len(c.model.calls("e")) > 0 {
				t.Error("a question above the quota was paid for")
			}
		})
	}
}

func TestAnswer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		converse(t, 3).user.Say("a").Expect("re:a:0 word word").ExpectNone()
	})
}

func TestLength(t *testing.T) {
	text, err := os.ReadFile("main.go")
	if lines := bytes.Count(text, []byte("\n")); err != nil || lines >= 120 {
		t.Errorf("%d lines, %v", lines, err)
	}
}
