package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// anyBytes is a text of 1 to 12 bytes, among them those that headers, paths and JSON
// have trouble with.
func anyBytes(r *rand.Rand) string {
	const hard = " \n\r\t\x00\x1b%/.+?#\"\\\x7f\x80\xff"
	b := make([]byte, 1+r.IntN(12))
	for i := range b {
		if b[i] = byte(r.IntN(256)); r.IntN(2) == 0 {
			b[i] = hard[r.IntN(len(hard))]
		}
	}
	return string(b)
}

// TestEveryKeyIsListedOnce pages through stores of arbitrary keys and values, one, two
// and three keys at a time, copies them to another store by what JSON makes of them,
// and wants the same there.
func TestEveryKeyIsListedOnce(t *testing.T) {
	t.Parallel()
	from, to := newFake(t), newFake(t)
	c, other := &api.Client{BaseURL: serve(t, ServerOptions{Backend: from.backend()})}, &api.Client{BaseURL: serve(t, ServerOptions{Backend: to.backend()})}
	r := rand.New(rand.NewPCG(1, 2))
	want := map[string]fsm.KVItem{}
	for i := range 300 {
		key, value := anyBytes(r), anyBytes(r)
		if i%3 == 0 {
			value = fmt.Sprintf("{\"n\": %d,\n \"s\": \"<é>\"}", i)
		}
		it := fsm.KVItem{Value: []byte(value), Expires: int64(i % 2 * 4e12)}
		from.apply(&fsm.KVWrite{Bot: "default", ID: uint64(i + 1), Change: fsm.KVChange{Key: key, Value: it.Value, Expires: it.Expires}})
		want[key] = it
	}
	keys := slices.Sorted(maps.Keys(want))
	for limit := 1; limit <= 3; limit++ {
		var got []string
		for cursor := ""; ; {
			items, next, err := c.KVPage(t.Context(), "", cursor, limit)
			must(t, err)
			for _, it := range items {
				got = append(got, it.Key)
				text, err := json.Marshal(it)
				var copied api.KVItem
				if err == nil {
					err = json.Unmarshal(text, &copied)
				}
				if err == nil {
					err = other.CopyKV(t.Context(), copied)
				}
				if err != nil {
					t.Fatalf("%q: %v", it.Key, err)
				}
			}
			if cursor = next; cursor == "" {
				break
			}
		}
		if !slices.Equal(got, keys) {
			t.Fatalf("pages of %d: %d keys, want %d:\n%q\n%q", limit, len(got), len(keys), got, keys)
		}
	}
	have := map[string]fsm.KVItem{}
	to.m.View(func(_ uint64, s *fsm.State) {
		for key, it := range s.Bot("default").KVScan("", "") {
			have[key] = fsm.KVItem{Value: it.Value, Expires: it.Expires}
		}
	})
	same := func(a, b fsm.KVItem) bool { return bytes.Equal(a.Value, b.Value) && a.Expires == b.Expires }
	if !maps.EqualFunc(have, want, same) {
		t.Errorf("the copy differs: %v, want %v", have, want)
	}
}

// TestCursorsOfOldClients: a client that gives the key itself as a cursor is understood.
func TestCursorsOfOldClients(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"plain", "a/b:c", "é", "100%"} {
		if got := fromCursor(key); got != key {
			t.Errorf("%q is read as %q", key, got)
		}
	}
}

// TestListsOfKeysAreBounded: whoever lists large values without asking for pages gets a
// page, and all of them page by page.
func TestListsOfKeysAreBounded(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	const n = 40
	for i := range n {
		f.apply(&fsm.KVWrite{Bot: "default", ID: uint64(i + 1), Change: fsm.KVChange{Key: fmt.Sprintf("%02d", i), Value: bytes.Repeat([]byte{0xff}, fsm.MaxValue)}})
	}
	got := ask(t, "GET", base+"/v1/kv", "")
	if most := (api.MaxKVPageBytes + fsm.MaxValue) * 3 / 2; len(got.body) > most || got.header.Get("Botnode-Cursor") == "" {
		t.Errorf("an answer of %d bytes, cursor %q", len(got.body), got.header.Get("Botnode-Cursor"))
	}
	all, err := (&api.Client{BaseURL: base}).KVList(t.Context(), "")
	if err != nil || len(all) != n {
		t.Errorf("%d keys, %v", len(all), err)
	}
}

// TestKeysAreTakenAsTheyAre: a path names the key that it spells, never another one.
func TestKeysAreTakenAsTheyAre(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	for path, key := range map[string]string{
		"q//r": "q//r", "/q": "/q", "q/": "q/", "q/./r": "q/./r", "q/../r": "q/../r", "..": "..", "%2E%2E%2F": "../", "a%2Fb": "a/b",
		"%00": "\x00", "%FF": "\xff", "a%252Fb": "a%2Fb", "a+b": "a+b", "//": "//", "a%0Ab": "a\nb",
	} {
		req, err := http.NewRequest("PUT", base, strings.NewReader("1"))
		must(t, err)
		// As a client writes it that doesn't clean paths.
		req.URL.Opaque = "//" + req.URL.Host + "/v1/kv/" + path
		res, err := (&http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(req)
		must(t, err)
		_ = res.Body.Close()
		if called := f.last(); res.StatusCode != 200 || called != "kv "+key {
			t.Errorf("%s: %d, %q, want the key %q", path, res.StatusCode, called, key)
		}
		var it api.KVItem
		got := ask(t, "GET", base+"/v1/kv?limit=1&prefix="+url.QueryEscape(key), "")
		if err := json.Unmarshal([]byte(strings.Trim(got.body, "[]\n")), &it); err != nil || it.Key != key {
			t.Errorf("%s is listed as %s: %v", path, got.body, err)
		}
	}
}
