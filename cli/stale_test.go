package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestStaleReadsAreNoted(t *testing.T) {
	t.Parallel()
	for _, stale := range []bool{true, false} {
		node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Botnode-Stale", fmt.Sprint(stale))
			if r.URL.Path == "/v1/kv" {
				fmt.Fprint(w, `[{"key":"a","value":1}]`)
				return
			}
			fmt.Fprint(w, `{"key":"a","value":1}`)
		})
		for _, command := range []string{"kv get a", "kv list", "kv list --json"} {
			code, out, errOut := runAgainst(t, node, "", strings.Fields(command)...)
			if code != 0 || !strings.Contains(out, "1") || strings.Contains(errOut, "out of date") != stale {
				t.Errorf("%s, stale %v: exit code %d, %q, %q", command, stale, code, out, errOut)
			}
		}
	}
}
