package cli

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// marks has a bidirectional override, a C1 control, DEL and an invisible tag.
const marks = "a\u202eb\u009b\x7f\U000e0041é"

func TestErrorsHaveNoControlCharacters(t *testing.T) {
	node := scripted(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusConflict)
		text := marks + "\x1b[2J"
		_ = json.NewEncoder(w).Encode(map[string]any{
			"error": map[string]string{"code": "refused", "message": text, "hint": text},
		})
	})
	_, _, errOut := runAgainst(t, node, "", "kv", "get", "k")
	if strings.Count(errOut, `a\u202eb\u009b\x7f\U000e0041é\x1b[2J`) != 2 {
		t.Errorf("%q", errOut)
	}
}
