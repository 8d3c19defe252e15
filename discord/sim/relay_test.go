package sim_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// Each connection, and each answer on it, takes a round trip.
func TestRoundTrip(t *testing.T) {
	const trip = 40 * time.Millisecond
	srv := sim.New(sim.Options{RoundTrip: trip, Latency: -1})
	if err := srv.Start(); err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{}}
	for what, least := range []time.Duration{2 * trip, trip} { // a new connection, and the same once more
		begun := time.Now()
		res, err := client.Get(srv.APIURL() + "/gateway")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, res.Body); err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v", res.Status, err)
		}
		_ = res.Body.Close()
		if took := time.Since(begun); took < least {
			t.Errorf("request %d took %v, want at least %v", what+1, took, least)
		}
	}
	begun := time.Now()
	srv.Close()
	if took := time.Since(begun); took > time.Second {
		t.Errorf("closed after %v", took)
	}
	if _, err := client.Get(srv.APIURL() + "/gateway"); err == nil {
		t.Error("it answers after Close")
	}
}
