package setup

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/internal/fileset"
)

func TestWhatCodeWritesIsProposedUnlessItIsATest(t *testing.T) {
	for name, want := range map[string]bool{
		"contest.js": true, "latest.py": true, "attestation/x.js": true, "commands/test.js": true,
		"test/x.js": false, "tests/x.py": false, "src/__tests__/x.js": false, "x.test.js": false, "test_x.py": false,
		"conftest.py": false,
	} {
		code := fileset.Changes{}
		for name, text := range map[string]string{
			name:           `fs.writeFileSync("entries.json", x); open("channel-lock.json", "w"); connect("a.db")`,
			"entries.json": "{}",
		} {
			code[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
		}
		var paths []string
		if want {
			paths = []string{"a.db", "channel-lock.json", "entries.json"}
		}
		if got := proposeData([]string{name, "entries.json"}, fileset.Set{}.With(code), nil); !slices.Equal(got, paths) {
			t.Errorf("%s: got %q, want %q", name, got, paths)
		}
	}
}
