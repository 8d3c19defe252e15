package setup

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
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
		files := []fileInfo{{name: name}, {name: "entries.json"}}
		if got := proposeData(files, fileset.Set{}.With(code), nil); !slices.Equal(got, paths) {
			t.Errorf("%s: got %q, want %q", name, got, paths)
		}
	}
}

func TestAFileThatIsWrittenThroughAVariableIsProposed(t *testing.T) {
	for text, want := range map[string][]string{
		"const FILE = path.join(__dirname, '..', 'warns.json');\nfs.writeFileSync(FILE, x)": {"warns.json"},
		"const FILE = `${__dirname}/../warns.json`\nawait writeFile(FILE, x)":               {"warns.json"},
		"FILE = 'warns.json'\nwith open(FILE, 'w') as f:":                                   {"warns.json"},
		"file = Path(__file__).parent / 'own.json'\nfile.write_text(x)":                     {"src/own.json"},
		"const FILE = './warns.json';\nfs.readFileSync(FILE); fs.writeFileSync(other, x)":   nil,
		"const FILE = path.join(folder, 'own.json');\nfs.writeFileSync(FILE, x)":            nil,
	} {
		code := fileset.Changes{}
		for name, text := range map[string]string{"src/contest.js": text, "warns.json": "{}", "src/own.json": "{}"} {
			code[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
		}
		if got := proposeData(nil, fileset.Set{}.With(code), nil); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
