package cli

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// marks has a bidirectional override, a C1 control, DEL and an invisible tag.
const marks = "a\u202eb\u009b\x7f\U000e0041é"

func TestJSONForATerminal(t *testing.T) {
	var out strings.Builder
	must(t, json.NewEncoder(visibleJSON{&out}).Encode(marks))
	var back string
	err := json.Unmarshal([]byte(out.String()), &back)
	if want := `"a\u202eb\u009b\u007f\udb40\udc41é"` + "\n"; out.String() != want || err != nil || back != marks {
		t.Errorf("%q, %v, read as %q", out.String(), err, back)
	}
}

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
