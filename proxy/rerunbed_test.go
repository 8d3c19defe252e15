package proxy

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// rerunBed has a worker that runs a command, on nodes that remember answers.
type rerunBed struct {
	*bed
	settings link.Settings
	chat     chat
	program  *fakeCopy
	running  tagged
}

func onRerunBed(t *testing.T, rules uint64, test func(*rerunBed)) {
	onRerunBedWith(t, rules, link.Settings{}, test)
}

func onRerunBedWith(t *testing.T, rules uint64, settings link.Settings, test func(*rerunBed)) {
	onBed(t, bedOptions{nodes: 2, guilds: 1, rules: rules}, func(t *testing.T, b *bed) {
		r := &rerunBed{bed: b, settings: settings}
		b.at = time.Now().UnixMilli()
		for _, n := range b.nodes {
			trip, err := rest.New(rest.Options{
				BaseURL: "http://discord.example/api/v10", Transport: &r.chat, Memory: bedMemory{n},
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(trip.Close)
			n.trip = trip
		}
		r.program = b.nodes[0].supervise(bedSecret, settings).launch()
		r.program.gets("active")
		b.command(5)
		r.running = r.program.gets("run INTERACTION_CREATE")
		test(r)
	})
}

// onReruns runs a test once for each cause of a rerun.
func onReruns(t *testing.T, name string, test func(r *rerunBed, interrupt func())) {
	for cause, f := range map[string]func(*rerunBed){"crash": (*rerunBed).crash, "death": (*rerunBed).killNode} {
		t.Run(name+", "+cause, func(t *testing.T) {
			onRerunBed(t, fsm.KnownRules, func(r *rerunBed) { test(r, func() { f(r) }) })
		})
	}
}

func (r *rerunBed) crash() {
	r.program = r.program.crash()
	r.running = r.program.gets("active", "run INTERACTION_CREATE")
}

// killNode loses the answers that the first node has held back.
func (r *rerunBed) killNode() {
	next := r.nodes[1].supervise(bedSecret, r.settings)
	r.nodes[0].setAway("dead")
	r.commit(r.nodes[1], func(*fsm.State) fsm.Command { return &fsm.Down{Node: r.nodes[0].self} })
	r.program = next.launch()
	r.running = r.program.gets("active", "run INTERACTION_CREATE")
}

func (r *rerunBed) send(method, route, body string) {
	r.t.Helper()
	if got := r.program.request(r.running, method, route, body); !strings.HasPrefix(got, "20") {
		r.t.Fatalf("%s %s: %s", method, route, got)
	}
}

// upload sends a file of 9 MiB that ends with a letter.
func (r *rerunBed) upload(route, payload, letter string) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, _ := form.CreateFormFile("files[0]", "a.bin")
	_, _ = file.Write(append(make([]byte, 9<<20), letter...))
	_ = form.WriteField("payload_json", payload)
	_ = form.Close()
	req, _ := http.NewRequest(http.MethodPost, "http://"+r.program.s.n.server.Addr().String()+"/api/v10"+route, &body)
	req.Header = http.Header{"Authorization": {"Bot " + r.program.key}, "Content-Type": {form.FormDataContentType()}}
	req.Header.Set(link.HeaderEvent, fmt.Sprint(r.running.Botnode.Pos))
	res, err := r.http.Do(req)
	if err != nil || res.StatusCode/100 != 2 {
		r.t.Fatal(res, err)
	}
	_ = res.Body.Close()
}

// wantShown compares what users see. Private messages are in parentheses.
func (r *rerunBed) wantShown(want string) {
	r.t.Helper()
	var shown []string
	for _, p := range r.chat.posts {
		if p.Flags&postPrivate != 0 {
			p.Content = "(" + p.Content + ")"
		}
		shown = append(shown, p.Content)
	}
	if got := strings.Join(shown, " "); got != want {
		r.t.Fatalf("users see %q, want %q", got, want)
	}
}

// bedMemory keeps answers in the state, while its node is fresh.
type bedMemory struct{ *bedNode }

func (m bedMemory) Recall(name string) (rest.Remembered, bool) {
	var answer fsm.Answer
	var ok bool
	m.View(func(s *fsm.State) { answer, ok = s.Bot(bedBot).Answer(name, 0) })
	return rest.Remembered(answer), ok
}

func (m bedMemory) Has(object string) (has bool) {
	m.View(func(s *fsm.State) { has = s.Bot(bedBot).HasAnswerFor(object) })
	return has
}

func (m bedMemory) Remember(ctx context.Context, event uint64, answers []rest.Remembered, deleted string) {
	cmd := &fsm.RememberAnswers{Bot: bedBot, Pos: event, Deleted: deleted}
	for _, a := range answers {
		cmd.Answers = append(cmd.Answers, fsm.Answer(a))
	}
	if m.Fresh() {
		_, _ = m.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	}
}

const postPrivate, postLoading = 64, 128

type chatPost struct {
	ID      int    `json:"id,string"`
	Content string `json:"content"`
	Flags   int    `json:"flags"`
	Nonce   string `json:"nonce"`
}

type chatRequest struct {
	chatPost
	Type int
	Data chatPost
}

// chat is a Discord with nonces and one interaction, whose answer is the first post.
type chat struct {
	mu    sync.Mutex
	posts []chatPost
}

func (c *chat) RoundTrip(r *http.Request) (*http.Response, error) {
	var sent chatRequest
	if file, _, err := r.FormFile("files[0]"); err == nil {
		data, _ := io.ReadAll(file)
		sent.Content = string(data[len(data)-1:])
		sent.Data.Content = sent.Content
		_ = json.Unmarshal([]byte(r.FormValue("payload_json")), &sent)
	} else if r.Body != nil {
		_ = json.NewDecoder(r.Body).Decode(&sent)
	}
	status, answer := c.serve(r.Method, path.Base(r.URL.Path), sent)
	body, _ := json.Marshal(answer)
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(body))}, nil
}

func (c *chat) serve(method, last string, sent chatRequest) (status int, answer any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	id, _ := strconv.Atoi(last)
	switch {
	case last == "callback" && len(c.posts) > 0:
		return http.StatusBadRequest, map[string]int{"code": rest.CodeAcknowledged}
	case last == "callback":
		sent.chatPost = sent.Data
		if sent.Type == 5 {
			sent.Flags |= postLoading
		}
	case method == http.MethodPatch, last == "t" && len(c.posts) > 0 && c.posts[0].Flags&postLoading != 0:
		c.posts[id].Content = sent.Content
		c.posts[id].Flags &^= postLoading
		return http.StatusOK, c.posts[id]
	case method != http.MethodPost:
		return http.StatusOK, c.posts[id]
	}
	for _, p := range c.posts {
		if last == "messages" && p.Nonce == sent.Nonce {
			return http.StatusOK, p
		}
	}
	sent.ID = len(c.posts)
	c.posts = append(c.posts, sent.chatPost)
	return http.StatusOK, sent.chatPost
}
