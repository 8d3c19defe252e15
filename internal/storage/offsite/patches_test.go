package offsite

import (
	"fmt"
	"strings"
	"testing"
)

func TestChain(t *testing.T) {
	for name, c := range map[string]struct{ have, want string }{
		"none":                             {"", ""},
		"in any order":                     {"7-9 0-5 5-7", "0-5 5-7 7-9"},
		"an upload that seemed to fail":    {"0-5 5-6 5-7 7-9", "0-5 5-7 7-9"},
		"the chain of an earlier leader":   {"0-5 5-7 0-8", "0-8"},
		"a new chain where the old ends":   {"0-5 5-7 0-7 7-9", "0-7 7-9"},
		"a patch is missing":               {"0-5 5-7 8-9", "0-5 5-7"},
		"the whole files aren't there yet": {"5-7", ""},
	} {
		all := []Patch{{Bot: "other", To: 100}}
		for text := range strings.FieldsSeq(c.have) {
			p := Patch{Bot: "bot"}
			if _, err := fmt.Sscanf(text, "%d-%d", &p.From, &p.To); err != nil {
				t.Fatal(err)
			}
			all = append(all, p)
		}
		var got []string
		for _, p := range Chain(all, "bot") {
			got = append(got, fmt.Sprintf("%d-%d", p.From, p.To))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
