package rest

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

func observed(l *story.Requests) ([]story.Request, story.Wait) {
	var run story.Run
	waits := l.CopyTo(&run)
	return run.Requests, waits
}

func TestObserverSeesRefusalsAlsoIfRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{Token: botToken}, refusing(PauseAfter, 50013)...)
		var l story.Requests
		for range PauseAfter + 1 {
			req, err := http.NewRequestWithContext(WithObserver(t.Context(), &l), "POST", "/channels/7/messages", nil)
			if err != nil {
				t.Fatal(err)
			}
			res, err := rt.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			if body, _ := io.ReadAll(res.Body); !strings.Contains(string(body), "50013") {
				t.Errorf("the caller reads %q", body)
			}
			_ = res.Body.Close()
		}
		list, waits := observed(&l)
		if len(list) != PauseAfter+1 || waits != "" {
			t.Fatalf("%+v, waiting for %q", list, waits)
		}
		for i, r := range list {
			want := story.Request{
				Method: "POST", Route: "/channels/{id}/messages", Channel: 7, Status: 403, Code: 50013, Answer: true,
				Remembered: i == PauseAfter, Began: r.Began, Took: r.Took, Waited: r.Waited,
			}
			if r != want {
				t.Errorf("request %d: got %+v, want %+v", i, r, want)
			}
		}
	})
}

func TestObserverSeesAWaitForALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{}, status(429, limitedBy("user", "7")))
		var l story.Requests
		done := make(chan struct{})
		go func() {
			defer close(done)
			_, _ = send(WithObserver(t.Context(), &l), rt, "GET", "/channels/1/x", "")
		}()
		time.Sleep(3 * time.Second)
		if list, waits := observed(&l); waits != story.ForLimit || list[0].Waited.Round(time.Second) != 3*time.Second {
			t.Errorf("meanwhile: %+v, waiting for %q", list, waits)
		}
		<-done
		list, waits := observed(&l)
		r := list[0]
		if len(list) != 1 || waits != "" || r.Status/100 != 2 || r.Waited.Round(time.Second) != 7*time.Second {
			t.Errorf("afterwards: %+v, waiting for %q", list, waits)
		}
	})
}

func TestObserverSeesWhatIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, _ := scripted(t, Options{Token: func() string { return "" }})
		var l story.Requests
		_, _ = send(WithObserver(t.Context(), &l), rt, "GET", "/channels/1/x", "")
		if list, _ := observed(&l); len(list) != 1 || list[0].Status != 0 || list[0].Err != ErrNoToken.Error() {
			t.Errorf("%+v", list)
		}
	})
}

func TestWhichRequestsAnswer(t *testing.T) {
	for _, c := range []struct {
		method, path, body string
		answer, deferral   bool
	}{
		{"POST", "/interactions/1/secret/callback", `{"type":4,"data":{"content":"a"}}`, true, false},
		{"POST", "/interactions/1/secret/callback", `{"data":{"flags":64},"type":5}`, false, true},
		{"POST", "/interactions/1/secret/callback", `{"type":6}`, false, true},
		{"POST", "/webhooks/1/secret", `{"content":"a"}`, true, false},
		{"PATCH", "/webhooks/1/secret/messages/@original", `{"content":"a"}`, true, false},
		{"PUT", "/channels/1/messages/2/reactions/x/@me", "", true, false},
		{"GET", "/webhooks/1/secret/messages/@original", "", false, false},
		{"POST", "/channels/1/typing", "", false, false},
		{"PUT", "/guilds/1/members/2/roles/3", "", false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			rt, _ := scripted(t, Options{})
			var l story.Requests
			_, _ = send(WithObserver(t.Context(), &l), rt, c.method, c.path, c.body)
			list, _ := observed(&l)
			if r := list[0]; r.Answer != c.answer || r.Deferral != c.deferral || strings.Contains(r.Route, "secret") {
				t.Errorf("%s %s %s: %+v", c.method, c.path, c.body, r)
			}
		})
	}
}
