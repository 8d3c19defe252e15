package controller_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/controller"
)

// discordAPI is never dialed: fakeDiscord is the transport of all requests.
const discordAPI = "http://127.0.0.1/api/v10"

// fakeDiscord knows one interaction, and takes only one first answer to it. It has nothing to delete but that answer,
// fails at the path /broken, and accepts all else.
type fakeDiscord struct {
	// list has a line for each write: the method, the path's last segment, and the body's type and text.
	list[string]
	nonces list[string]

	mu        sync.Mutex // guards what follows
	original  string     // the message of the first answer, or ""
	isOffline bool
}

func (d *fakeDiscord) goOffline() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isOffline = true
}

// RoundTrip implements http.RoundTripper.
func (d *fakeDiscord) RoundTrip(req *http.Request) (*http.Response, error) {
	raw, err := io.ReadAll(cmp.Or[io.ReadCloser](req.Body, http.NoBody))
	body := gjson.ParseBytes(raw)
	last := req.URL.Path[strings.LastIndex(req.URL.Path, "/")+1:]
	text := cmp.Or(body.Get("data.content").Str, body.Get("content").Str)
	if req.Method != http.MethodGet {
		d.add(strings.Join(strings.Fields(fmt.Sprintln(req.Method, last, body.Get("type"), text)), " "))
	}
	if nonce := body.Get("nonce"); nonce.Exists() {
		d.nonces.add(nonce.String())
	}
	status, answer := d.answer(req.Method, last, text)
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.WriteString(answer) // a recorder takes all
	return w.Result(), err
}

func (d *fakeDiscord) answer(method, last, text string) (status int, body string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	loading := fmt.Sprintf(`{"id":"90","flags":%d}`, deferral.FlagLoading) // a follow-up fills such a message
	message := fmt.Sprintf(`{"id":"90","content":%q}`, text)
	if text == "" {
		message = loading
	}
	switch {
	case d.isOffline || last == "broken":
		return http.StatusBadGateway, `{}`
	case last == "@me":
		return http.StatusOK, fmt.Sprintf(`{"id":"%d"}`, botUser)
	case last == "callback" && d.original != "":
		return http.StatusBadRequest, fmt.Sprintf(`{"code":%d}`, rest.CodeAcknowledged)
	case last == "callback":
		d.original = message
		return http.StatusNoContent, ""
	case last == "@original" && method == http.MethodPatch, last == "token" && d.original == loading:
		d.original = message
		return http.StatusOK, d.original
	case last == "@original":
		return http.StatusOK, d.original
	case method == http.MethodDelete:
		return http.StatusNotFound, `{"code":10008}`
	}
	return http.StatusOK, `{"id":"91"}`
}

// outcome is what a program gets for a request.
type outcome struct {
	status int
	err    error
}

// request passes a request of the program to its node, as the proxy does. It is made for the event at a position, or
// for none if that is 0.
func (p *program) request(pos uint64, method, path, body string) <-chan outcome {
	if pos == 0 {
		return p.requestWith("", method, path, body)
	}
	return p.requestWith(fmt.Sprint(pos), method, path, body)
}

// requestWith takes the value of link.HeaderEvent.
func (p *program) requestWith(event, method, path, body string) <-chan outcome {
	req, err := http.NewRequestWithContext(p.Context(), method, discordAPI+path, strings.NewReader(body))
	p.check(err)
	req.Header.Set("Content-Type", "application/json")
	r := controller.Request{
		Request: req, Client: p.client(), Route: rest.ParseRoute(method, path), Event: event, Next: p.rest,
	}
	result := make(chan outcome, 1)
	go func() {
		res, err := p.host.Send(r)
		if err != nil {
			result <- outcome{err: err}
			return
		}
		result <- outcome{res.StatusCode, res.Body.Close()}
	}()
	return result
}

func (p *program) reply(pos uint64, text string) <-chan outcome {
	return p.request(pos, http.MethodPost, "/channels/5/messages", fmt.Sprintf(`{"content":%q}`, text))
}

func (b *bed) wantStatus(result <-chan outcome, want int) {
	b.Helper()
	if got := receive(b, "a response", result); got != (outcome{status: want}) {
		b.Fatalf("the status %d with the error %v, want %d", got.status, got.err, want)
	}
}
