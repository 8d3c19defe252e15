package input

import (
	"maps"
	"testing"
)

func TestRevisionBelongsToTheNextBot(t *testing.T) {
	const a, b = "  a:\n    max_attempts: 6\n", "  b:\n    max_attempts: 7\n"
	for name, test := range map[string]struct {
		text string
		want map[string]string
	}{
		"as shown":            {"# revision 7\nbots:\n" + a, map[string]string{"a": "7"}},
		"with a remark":       {"# revision 7 (production)\r\nbots:\n" + a, map[string]string{"a": "7"}},
		"typed again":         {"#Revision: 7\nbots:\n" + a, map[string]string{"a": "7"}},
		"two files merged":    {"# revision 7\nbots:\n" + a + "  # revision 3\n" + b, map[string]string{"a": "7", "b": "3"}},
		"a bot added by hand": {"# revision 7\nbots:\n" + a + b, map[string]string{"a": "7"}},
		"none":                {"# the revision 7 was bad\nbots:\n" + a, nil},
	} {
		f, err := parseFile("bot.yaml", []byte(test.text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !maps.Equal(f.revisions, test.want) {
			t.Errorf("%s: got %v, want %v", name, f.revisions, test.want)
		}
	}
}
