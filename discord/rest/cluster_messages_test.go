package rest

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/golden"
)

// someMessages is one of each kind, with every field set.
func someMessages() []message {
	req := Request{Route: "GET /channels/{id}", Major: "channels/1", Identity: IdentityBearer}
	answer := Answer{
		Status: 429, Bucket: "h", Limit: 5, Remaining: 2, Reset: 1470173023123,
		ResetAfter: 5 * time.Second, RetryAfter: time.Second, Scope: ScopeShared,
	}
	bucket := bucketReport{
		Name: "h", Major: "channels/1", Identity: IdentityNone, Limit: 5, Remaining: 3, Reset: 99,
		Stops:   map[string]stopReport{"": {time.Minute, ScopeUser}},
		ResetIn: time.Second, Length: 5 * time.Second, Lost: []time.Duration{time.Millisecond},
		WholeIn: 2 * time.Second, Least: time.Second, Most: time.Second, Unseen: 1, Seen: time.Hour,
	}
	return []message{
		{Ask: &acquireRequest{Term: 7, ID: 3, Age: time.Second, Patience: time.Minute, Request: req}},
		{Tell: &updateRequest{
			Term: 7, Invalid: 3, Ends: []endedRequest{{4, req, answer}}, Open: []uint64{5, 6}, Newest: 6, Names: 2,
			Known: &report{
				Names:   names{Routes: map[string]string{"GET /channels/{id}": "h"}, Kinds: map[string]kind{"h": refilling}},
				Buckets: []bucketReport{bucket}, Flights: []flight{{5, req}}, Before: 5, Led: 6, Resting: [identities]int{1, 2, 3}, Sure: time.Minute,
			},
		}},
	}
}

// TestGoldenMessages: nodes of two versions count together.
func TestGoldenMessages(t *testing.T) {
	text := ""
	add := func(v any) {
		b, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b) + "\n"
	}
	for _, m := range someMessages() {
		add(m)
	}
	add(acquireResponse{Moved: true, Wait: time.Second, Scope: ScopeUser})
	add(updateResponse{Others: 3, Names: &names{Routes: map[string]string{"r": "h"}, Kinds: map[string]kind{"h": windowed}}})
	golden.Check(t, "messages.txt", text)
}

// FuzzHandle: whatever comes from another node is answered once, and does no harm.
func FuzzHandle(f *testing.F) {
	for _, m := range someMessages() {
		b, err := json.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Add([]byte(`{"Ask":{"Identity":77}}`))
	f.Add([]byte(`{"Tell":{"Term":7,"Known":{"Buckets":[{"Limit":-1,"Remaining":-5}],"Resting":[-1,9999999999,0]}}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := NewCluster(ClusterOptions{Self: Member{ID: "joe"}, GlobalPerSecond: 50})
		defer c.Close()
		c.SetLeader(Leader{Term: 7, ID: "joe", Nodes: []string{"joe", "mike"}})
		answers := 0
		c.Handle(Member{ID: "mike", Inc: 1}, b, func([]byte, error) { answers++ })
		c.SetReachable("mike", false) // what it waits for is over then
		if answers > 1 {
			t.Errorf("%d answers", answers)
		}
	})
}

func TestMessagesThatNobodyCanReadAreRefused(t *testing.T) {
	c := NewCluster(ClusterOptions{Self: Member{ID: "joe"}})
	defer c.Close()
	for _, b := range []string{"\x63", "{}", `{"Ask":{"Identity":9}}`, `{"Tell":{"Ends":[{"Identity":9}]}}`} {
		var got error
		c.Handle(Member{ID: "mike"}, []byte(b), func(_ []byte, err error) { got = err })
		if !errors.Is(got, errMessage) {
			t.Errorf("%s: %v", b, got)
		}
	}
}
