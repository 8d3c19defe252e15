package cli

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"github.com/botnode/botnode/admin/api"
)

// stored is a store behind the routes of a node, which gives a key a page.
type stored struct {
	mu    sync.Mutex // guards items
	items map[string]string
}

func (s *stored) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Method == http.MethodPost {
		var items []api.KVItem
		_ = json.NewDecoder(r.Body).Decode(&items) // the test notices missing keys
		for _, it := range items {
			value := string(it.ValueBase64)
			if it.ExpiresMS != 0 {
				value += strconv.FormatInt(it.ExpiresMS, 10)
			}
			s.items[string(it.KeyBase64)] = value
		}
		w.WriteHeader(http.StatusNoContent)
		return
	}
	keys := slices.Sorted(maps.Keys(s.items))
	at, _ := strconv.Atoi(r.URL.Query().Get("cursor"))
	if at+1 < len(keys) {
		w.Header().Set("Botnode-Cursor", strconv.Itoa(at+1))
	}
	it := api.KVItem{Key: keys[at], Value: json.RawMessage(s.items[keys[at]]), Version: 1, ExpiresMS: int64(at)}
	if !utf8.ValidString(it.Key) {
		it.KeyBase64 = []byte(it.Key)
	}
	reply(w, []api.KVItem{it})
}

// TestStoresAreCarried lists a store in pages as JSON, and imports that into another one.
func TestStoresAreCarried(t *testing.T) {
	from := &stored{items: map[string]string{"a\nb": "1", " lead": `{"n":[1,2]}`, "\xff": `"x"`, "..": "null"}}
	to := &stored{items: map[string]string{}}
	code, list, errOut := runAgainst(t, from, "", "kv", "list", "--json")
	if code != 0 {
		t.Fatalf("%d %s", code, errOut)
	}
	if code, out, errOut := runAgainst(t, to, list, "kv", "import", "-"); code != 0 || out != "written: 4 keys\n" {
		t.Fatalf("%d %s%s", code, out, errOut)
	}
	want := map[string]string{" lead": `{"n":[1,2]}`, "..": "null1", "a\nb": "12", "\xff": `"x"3`}
	if !maps.Equal(to.items, want) {
		t.Errorf("the copy has %q, want %q", to.items, want)
	}
	if _, out, _ := runAgainst(t, from, "", "kv", "list"); !strings.Contains(out, "\na\\nb ") ||
		!strings.Contains(out, "\n\" lead\" ") || strings.Count(out, "\n") != 5 {
		t.Errorf("as a table:\n%s", out)
	}
}
