package terminal

import (
	"encoding/json"
	"strings"
	"testing"
)

// marks has a bidirectional override, a C1 control, DEL and an invisible tag.
const marks = "a\u202eb\u009b\x7f\U000e0041é"

func TestJSONForATerminal(t *testing.T) {
	var out strings.Builder
	must(t, json.NewEncoder(VisibleJSON{&out}).Encode(marks))
	var back string
	err := json.Unmarshal([]byte(out.String()), &back)
	if want := `"a\u202eb\u009b\u007f\udb40\udc41é"` + "\n"; out.String() != want || err != nil || back != marks {
		t.Errorf("%q, %v, read as %q", out.String(), err, back)
	}
}
