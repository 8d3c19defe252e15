package bots

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestReachDiscord(t *testing.T) {
	gone := httptest.NewServer(nil)
	gone.Close()
	gateway := httptest.NewServer(http.NotFoundHandler())
	defer gateway.Close()
	addressOf := func(s *httptest.Server) string { return `{"url": "ws://` + s.Listener.Addr().String() + `"}` }
	for name, tt := range map[string]struct {
		status     int
		body, want string
	}{
		"open":               {http.StatusOK, addressOf(gateway), "<nil>"},
		"an outage":          {http.StatusBadGateway, "<html>", "<nil>"},
		"no such route":      {http.StatusNotFound, "", "<nil>"},
		"a banned address":   {http.StatusTooManyRequests, "", "refused with status 429"},
		"only the API works": {http.StatusOK, addressOf(gone), "no way to Discord's gateway"},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/gateway" || r.Header.Get("Authorization") != "" {
				t.Errorf("%s: a request for %s, or with a token", name, r.URL)
			}
			w.WriteHeader(tt.status)
			_, _ = w.Write([]byte(tt.body))
		}))
		b := New(Options{Bots: []Spec{{Name: "b", Token: "token"}}}).Bot("b")
		answered, err := b.reachDiscord(t.Context(), api.URL)
		if !answered || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: answered %t, %v; want %q", name, answered, err, tt.want)
		}
		api.Close()
	}
}
