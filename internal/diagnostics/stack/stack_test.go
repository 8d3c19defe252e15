package stack

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for want, text := range map[string]string{
		"bot.mjs:7 TypeError: late": `Error: survived
    at old (/srv/old.js:1:1)
node:events:497
      throw er; // Unhandled 'error' event
TypeError: late
a second line
    at JSON.parse (<anonymous>)
    at send (/srv/node_modules/discord.js/src/a.js:5:1)
    at async file:///srv/bot.mjs:7:3
Emitted 'error' event on Client instance at:
    at emit (/srv/other.js:9:1) {
  code: 1
}
Node.js v22.1.0`,
		"bot.js:3 SyntaxError: Unexpected token": "/srv/bot.js:3\n}}\n ^\nSyntaxError: Unexpected token\n" +
			"    at wrapSafe (node:internal/modules/cjs/loader:1:2)",
		"bot.js:4 Error": "Error\r\n    at Client.<anonymous> (C:\\Bots (old)\\bot.js:4:2)\r\n",
		"cog.py:8 KeyError: 'x'": `Traceback (most recent call last):
  File "/srv/old.py", line 1, in f
ValueError: first
Traceback (most recent call last):
  File "/srv/bot.py", line 2, in <module>
    main()
  File "/srv/cog.py", line 8, in main
  File "/usr/lib/python3.11/json/decoder.py", line 3, in decode
  File "<frozen os>", line 679, in __getitem__
KeyError: 'x'
Unclosed client session`,
		" ": "Error: without a stack",
	} {
		if s, message := Parse(text); s.Own().Place()+" "+message != want {
			t.Errorf("want %q, got %q at\n%s", want, message, s)
		}
	}
}

func TestHereBeginsAtThePanic(t *testing.T) {
	defer func() {
		_ = recover()
		if s := Here(); s[0].Function != "strings.Repeat" || s.Own().Function != "stack."+t.Name() {
			t.Errorf("the stack is\n%s", s)
		}
	}()
	t.Log(strings.Repeat("x", -len(t.Name())))
}

func TestAMessageAddsNoCall(t *testing.T) {
	const message = "SyntaxError: x\n    at any words:1:1\n    at any words (node:fs:1:1)\n    at node:any words:1:1\n" +
		"  File \"any words\", line 1\n"
	for _, output := range []string{
		"/any words:1\n" + message + "    at f (stack.go:3:1)\n    at node:internal/main:1:1\n",
		"  File \"stack.go\", line 3, in f\n" + message,
	} {
		if s, text := Parse(Trusted(output, ".")); s.String() != "f (stack.go:3)" || text != "SyntaxError: x" {
			t.Errorf("%q at\n%s", text, s)
		}
	}
}

func TestCallsAreKeptWhateverTheirFolderIsCalled(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "[prod] bot (old) %41")
	file := filepath.Join(dir, "bot.js")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	module := (&url.URL{Scheme: "file", Path: file}).String()
	for _, output := range []string{
		"Error: x\n    at f (" + file + ":3:1)\n",
		"Error: x\n    at " + file + ":3:1\n",
		"Error: x\n    at async " + module + ":3:1\n",
		module + ":3\nSyntaxError: x\n    at compile (node:internal/modules:1:1)\n",
		"  File \"" + file + "\", line 3, in f\nKeyError: x\n",
	} {
		if s, _ := Parse(Trusted(output, dir)); s.Own().File != file {
			t.Errorf("%q has the stack\n%s", output, s)
		}
	}
}
