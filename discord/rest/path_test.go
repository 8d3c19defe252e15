package rest

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestValuesStayInTheirPlace puts values into every placeholder of Discord's routes, as
// disgo does it: what would be another route is refused, and nothing else is.
func TestValuesStayInTheirPlace(t *testing.T) {
	const secret = "s3cret"
	values := map[string]bool{
		"123": true, "👍": true, "%F0%9F%91%8D": true, "party:123": true, "@me": true, "aW50-_.~": true, "100%": true, "a b": true, "..a": true,
		"": false, ".": false, "..": false, "../" + secret: false, secret + "/../../pins": false, secret + "?": false, secret + "?x": false, "#\ufe0f\u20e3": true, "%23\ufe0f\u20e3": true, "a%3Fb": true,
		"a/b": false, `a\b`: false, "%2e%2E": false, "a%2Fb": false, "a%252Fb": false, secret + "\n": false, "?": false, "/": false,
	}
	for path := range documented(t) {
		holes := pathParameter.FindAllStringIndex(path, -1)
		for at, hole := range holes {
			for value, good := range values {
				url := fill(path[:hole[0]], "1") + value + fill(path[hole[1]:], "1")
				for _, query := range []string{"", "?limit=5&with_counts=true"} {
					sent, err := CheckPath(path, url+query)
					if good != (err == nil) || err != nil && (!errors.Is(err, ErrPath) || strings.Contains(err.Error(), secret)) {
						t.Errorf("%q in place %d of %s: %v", value, at, path, err)
					}
					if good && sent != strings.ReplaceAll(url, "#", "%23")+query {
						t.Errorf("%q in place %d of %s is sent as %s", value, at, path, sent)
					}
				}
			}
		}
	}
}

// TestPathsOfOtherRoutesAreNotSent: what a program asks for by itself doesn't go up
// either.
func TestPathsOfOtherRoutesAreNotSent(t *testing.T) {
	sent := 0
	rt, err := New(Options{BaseURL: "http://discord.test/api/v10", Token: func() string { return "x" }, Transport: transportFunc(func(*http.Request) (*http.Response, error) {
		sent++
		return nil, errors.New("sent")
	})})
	if err != nil {
		t.Fatal(err)
	}
	defer rt.Close()
	for i, path := range []string{"/channels/1/../2", "/channels/1/%2e%2e/2", "/channels/1/a%2F..%2Fb", "/channels/./1"} {
		req, err := http.NewRequest("DELETE", fmt.Sprint("http://discord.test/api/v10", path), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := rt.RoundTrip(req); !errors.Is(err, ErrPath) || sent > 0 {
			t.Errorf("%d: %s: %v, %d sent", i, path, err, sent)
		}
	}
}
