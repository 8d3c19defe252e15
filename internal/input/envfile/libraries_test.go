package envfile

import (
	"bytes"
	"encoding/json"
	"flag"
	"maps"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

var withLibraries = flag.Bool("libraries", false,
	"compare with dotenv, which node has to find, and with python-dotenv 1.2.4 or later, which python3 has to find")

// The programs take a list of files' texts in JSON, and print the list of their variables.
const (
	nodeProgram = `const { parse } = require('dotenv');
console.log(JSON.stringify(JSON.parse(require('fs').readFileSync(0, 'utf8')).map((text) => parse(text))));`
	pythonProgram = `import dotenv, io, json, logging, sys
logging.disable()
files = [dotenv.dotenv_values(stream=io.StringIO(text, newline=None)) for text in json.load(sys.stdin.buffer)]
print(json.dumps([{name: value for name, value in f.items() if value is not None} for f in files]))`
)

func needLibraries(t *testing.T) {
	if !*withLibraries {
		t.Skip("it needs -libraries")
	}
}

// readByLibraries returns what each of the two libraries makes of each text.
func readByLibraries(t *testing.T, texts []string) (node, python []variables) {
	input, _ := json.Marshal(texts)
	read := func(command ...string) (files []variables) {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Stdin = bytes.NewReader(input)
		cmd.Stderr = t.Output()
		out, err := cmd.Output()
		if err == nil {
			err = json.Unmarshal(out, &files)
		}
		if err != nil || len(files) != len(texts) {
			t.Fatalf("%s has read %d of %d files: %v", command[0], len(files), len(texts), err)
		}
		return files
	}
	return read("node", "-e", nodeProgram), read("python3", "-c", pythonProgram)
}

func TestTheTablesSayWhatTheLibrariesRead(t *testing.T) {
	needLibraries(t)
	texts := slices.Concat(slices.Collect(maps.Keys(agreedForms)), slices.Collect(maps.Keys(disputedForms)), skippedForms)
	node, python := readByLibraries(t, texts)
	for i, text := range texts {
		_, isDisputed := disputedForms[text]
		agree := maps.Equal(node[i], python[i])
		if agree == isDisputed || (agree && !maps.Equal(node[i], agreedForms[text])) {
			t.Errorf("%q: dotenv reads %q, and python-dotenv %q", text, node[i], python[i])
		}
	}
	t.Logf("%d forms", len(texts))
}

func TestNoRandomFileIsMisread(t *testing.T) {
	needLibraries(t)
	starts := []string{"A=", "B=", "A = ", "export B=", "A=\"", "B='", "A: ", "#", ""}
	pieces := []string{
		"a", "n", "t", "é", " ", " ", "\t", "\v", "\u00a0", "\u2028", "\ufeff", "#", " #", `"`, `"`, "'", "'", "`", `\`, `\n`,
		"=", ":", "$", "${A}", "{", "}", "\n", "\r", "\r\n", "export ",
	}
	random := rand.New(rand.NewPCG(1, 2))
	var texts []string
	var taken []variables
	for len(texts) < 100_000 {
		var text strings.Builder
		for range 1 + random.IntN(3) {
			text.WriteString(starts[random.IntN(len(starts))])
			for range random.IntN(7) {
				text.WriteString(pieces[random.IntN(len(pieces))])
			}
			text.WriteString([]string{"\n", "\n", "\"\n", "'\n"}[random.IntN(4)])
		}
		if values, err := decoded(t, text.String()).Values(); err == nil {
			texts = append(texts, text.String())
			taken = append(taken, values)
		}
	}
	node, python := readByLibraries(t, texts)
	for i, text := range texts {
		if !maps.Equal(taken[i], node[i]) || !maps.Equal(taken[i], python[i]) {
			t.Errorf("%q: got %q; dotenv reads %q, and python-dotenv %q", text, taken[i], node[i], python[i])
		}
	}
}
