package admin

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestManyKeysInOneRequest(t *testing.T) {
	t.Parallel()
	f, c := serveFake(t)
	items := make([]api.KVItem, api.MaxKVImport+1)
	for i := range items {
		items[i] = api.KVItem{Key: fmt.Sprintf("\xff%05d", i), ValueBase64: fmt.Appendf(nil, "[ %d ]", i),
			ExpiresMS: int64(i)}
	}
	if err := c.CopyKVs(t.Context(), items); !errors.Is(err, errs.ErrBadRequest) || f.last() != "" {
		t.Errorf("too many: %v", err)
	}
	items = items[:100]
	must(t, c.CopyKVs(t.Context(), items))
	got, err := c.KVList(t.Context(), "")
	if err != nil || len(got) != len(items) {
		t.Fatalf("%d keys, %v", len(got), err)
	}
	for i, it := range got {
		if want := items[i]; it.Key != want.Key || string(it.ValueBase64) != string(want.ValueBase64) ||
			it.ExpiresMS != want.ExpiresMS {
			t.Errorf("%+v, want %+v", it, want)
		}
	}

	// no_quorum promises that nothing has changed.
	f.fail(consensus.ErrNoLeader)
	if err := c.CopyKVs(t.Context(), items); !errors.Is(err, errs.ErrNoQuorum) {
		t.Errorf("no key is written: %v", err)
	}
}

// TestNothingIsIgnored: a write with a field or a parameter that the node doesn't know changes nothing.
func TestNothingIsIgnored(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	for _, tt := range []struct{ request, body, want string }{
		{"POST /v1/kv", `[{"key":"a","value":1},{"key":"prefix","val":"?"}]`, "val"},
		{"POST /v1/kv?ttl=5s", `[{"key":"a","value":1}]`, "ttl"},
		{"PUT /v1/kv/a?ttl=5s", `1`, "ttl"},
		{"DELETE /v1/kv/a?if_version=5", ``, "if_version"},
		{"POST /v1/shards/0/connect", `{"resume":{"schema":1,"sequence":7}}`, "sequence"},
		{"POST /v1/shards/0/state?of=1", `{"t":"GUILD_CREATE","d":{"id":"5"},"members":[]}`, "members"},
		{"PUT /v1/config", `{"revision":1,"config":{"presence":{"status":"idle","activity":{}}}}`, "activity"},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		got := ask(t, method, base+path, tt.body)
		if call := f.last(); got.status != http.StatusBadRequest ||
			!strings.Contains(got.body, `\"`+tt.want+`\"`) || call != "" {
			t.Errorf("%s: %d %s, and the node was asked %q", tt.request, got.status, got.body, call)
		}
	}
	if got := ask(t, "POST", base+"/v1/leader/transfer", "\ufeff"+`{"to":"joe"}`); f.last() != `transfer "joe"` {
		t.Errorf("a body with a byte-order mark: %d %s", got.status, got.body)
	}
}
