package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// TestWhatIsPrintedWorks sends the requests that the program tells people to send.
func TestWhatIsPrintedWorks(t *testing.T) {
	srv := sim.New(sim.Options{Latency: -1})
	if err := srv.Start(); err != nil {
		t.Fatal(err)
	}
	defer srv.Close()
	text := strings.ReplaceAll(driving(srv.URL(), ""), `,"wait_ms":3000`, "") // no bot answers here
	lines := regexp.MustCompile(`curl -d '(.*)' (http\S+)`).FindAllStringSubmatch(text, -1)
	if len(lines) != 3 {
		t.Fatalf("%d commands in %s", len(lines), text)
	}
	for _, l := range lines {
		res, err := http.Post(l[2], "application/x-www-form-urlencoded", strings.NewReader(l[1])) // as curl does
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if res.StatusCode != http.StatusOK || !strings.Contains(string(body), `"delivered"`) && !strings.Contains(string(body), `"disallowed":"message_content"`) {
			t.Errorf("%s: %s %s", l[0], res.Status, body)
		}
	}
	if n := srv.Ledger().Summary().Interactions.Sent; n != 1 {
		t.Errorf("%d commands were run", n)
	}
}

func TestManualsClickAndFormWork(t *testing.T) {
	srv := sim.New(sim.Options{Latency: -1})
	defer srv.Close()
	page, err := os.ReadFile("../../docs/test-bots.md")
	if err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer(`"ID"`, `"1"`, `"wait_ms":3000,`, "") // no bot answers here
	for _, l := range regexp.MustCompile(`(/_sim/interact) -d '([^']*)'`).FindAllStringSubmatch(string(page), -1) {
		w := httptest.NewRecorder()
		srv.ServeHTTP(w, httptest.NewRequest(http.MethodPost, l[1], strings.NewReader(fill.Replace(l[2]))))
		if w.Code != http.StatusOK {
			t.Errorf("%s: %d %s", l[0], w.Code, w.Body)
		}
	}
	if n := srv.Ledger().Summary().Interactions.Sent; n != 2 {
		t.Errorf("%d interactions were sent", n)
	}
}
