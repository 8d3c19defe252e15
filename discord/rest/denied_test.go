package rest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// refusing returns n replies of 403 with one of Discord's codes.
func refusing(n, code int) []func(*http.Request) (*http.Response, error) {
	return slices.Repeat([]func(*http.Request) (*http.Response, error){func(r *http.Request) (*http.Response, error) {
		res := reply(r, http.StatusForbidden, nil)
		res.Body = io.NopCloser(strings.NewReader(fmt.Sprintf(`{"code":%d,"message":"no"}`, code)))
		return res, nil
	}}, n)
}

func botToken() string { return "token" }

func TestRefusingRouteIsAskedAtGrowingIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, s := scripted(t, Options{Token: botToken}, refusing(1000, 50013)...)
		for i := range 1200 {
			var burst sync.WaitGroup
			for j := range min(1+i/PauseAfter, 3) {
				burst.Go(func() {
					path := fmt.Sprintf("/channels/1/messages/%d", 3*i+j)
					if status, err := send(t.Context(), rt, "DELETE", path, ""); status != http.StatusForbidden {
						t.Errorf("%d, %v", status, err)
					}
				})
			}
			burst.Wait()
			time.Sleep(time.Second)
		}
		var pauses []int
		for i := PauseAfter; i < len(s.at); i++ {
			pauses = append(pauses, int(s.at[i].Sub(s.at[i-1]).Seconds()))
		}
		if want := []int{1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300}; !slices.Equal(pauses, want) {
			t.Errorf("pauses of %v s, want %v", pauses, want)
		}
	})
}

func TestRefusedExtrasDoNotPausePlainMessages(t *testing.T) {
	const plain = `{"content":"a","embeds":[],"poll":null,"tts":false}`
	for _, c := range []struct {
		kind, body string
		sent       bool
	}{
		{"application/json", `{"content":"b"}`, false},
		{"application/json", `{"poll":{"duration":1}}`, true},
		{"application/json", `{"embeds":[{"title":"b"}]}`, true},
		{"multipart/form-data; boundary=x", "--x--", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			rt, s := scripted(t, Options{Token: botToken}, refusing(PauseAfter, 50013)...)
			post := func(kind, body string) {
				req, err := http.NewRequestWithContext(t.Context(), "POST", "/channels/1/messages",
					strings.NewReader(body))
				if err != nil {
					t.Fatal(err)
				}
				req.Header.Set("Content-Type", kind)
				res, err := rt.RoundTrip(req)
				if err != nil {
					t.Fatal(err)
				}
				_ = res.Body.Close()
			}
			for range PauseAfter {
				post(c.kind, c.body)
			}
			post("application/json", plain)
			if sent := len(s.at) > PauseAfter; sent != c.sent {
				t.Errorf("after %s: sent: %v", c.body, sent)
			}
		})
	}
}

func TestWhatAPauseCovers(t *testing.T) {
	const messages, role = "/channels/1/messages", "/guilds/1/members/2/roles/3"
	for name, c := range map[string]struct {
		refused      string
		code         int
		changed      bool
		method, path string
		sent         bool
	}{
		"the route": {refused: messages, code: 50013, method: "POST", path: messages},
		"changed permissions": {refused: messages, code: 50013, changed: true, method: "POST", path: messages,
			sent: true},
		"another channel": {refused: messages, code: 50013, method: "POST", path: "/channels/2/messages",
			sent: true},
		"another method":       {refused: messages, code: 50013, method: "GET", path: messages, sent: true},
		"a message's own text": {refused: messages, code: 200000, method: "POST", path: messages, sent: true},
		"a member's role":      {refused: role, code: 50013, method: "POST", path: role},
		"another role": {refused: role, code: 50013, method: "POST", path: "/guilds/1/members/2/roles/4",
			sent: true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var permissions uint64
			o := Options{Token: botToken, Permissions: func(string) uint64 { return permissions }}
			rt, s := scripted(t, o, refusing(PauseAfter, c.code)...)
			for range PauseAfter {
				mustSend(t, rt, "POST", c.refused)
			}
			if c.changed {
				permissions++
			}
			mustSend(t, rt, c.method, c.path)
			if sent := len(s.at) > PauseAfter; sent != c.sent {
				t.Errorf("sent: %v", sent)
			}
		})
	}
}

func TestSuccessEndsAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, s := scripted(t, Options{Token: botToken}, refusing(PauseAfter, 50007)...)
		for range 2 * PauseAfter {
			mustSend(t, rt, "POST", "/channels/1/messages")
		}
		time.Sleep(FirstPause)
		for range 3 {
			mustSend(t, rt, "POST", "/channels/1/messages")
		}
		if len(s.at) != PauseAfter+3 {
			t.Errorf("%d requests", len(s.at))
		}
	})
}

func TestInteractionsAreStoppedLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{})
		stopped := func(method, path string) bool {
			_, err := send(t.Context(), rt, method, path, "")
			return errors.Is(err, ErrInvalidLimit)
		}
		for range DefaultInvalidLimit {
			rt.refusals.add(time.Now())
		}
		const callback = "/interactions/1/t/callback"
		if !stopped("POST", "/channels/1/messages") || stopped("POST", callback) ||
			stopped("PATCH", "/webhooks/1/t/messages/@original") || stopped("GET", "/gateway/bot") {
			t.Error("at the limit, all but interactions and the gateway's address are to be stopped")
		}
		for range 750 {
			rt.refusals.add(time.Now())
		}
		if !stopped("POST", callback) {
			t.Error("interactions go on until Discord bans the address")
		}
	})
}
