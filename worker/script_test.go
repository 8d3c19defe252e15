//go:build unix

package worker

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/worker/link"
)

// folderWith returns a new folder with executable files.
func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAScriptsErrorIsQuotedAndNotItsWarnings(t *testing.T) {
	for _, tt := range []struct{ stdout, stderr, want string }{
		{
			stderr: "npm warn deprecated a@1: old\nnpm error code E404\nnpm error 404 Not Found - b\nnpm error\n" +
				"npm error A complete log of this run can be found in: /x",
			want: "npm error 404 Not Found - b",
		},
		{
			stdout: "> tsc\nbot.ts(1,7): error TS2322: wrong type\n ELIFECYCLE  Command failed with exit code 2.",
			stderr: "(node:7) ExperimentalWarning: new\n(Use `node --trace-warnings ...`)",
			want:   "bot.ts(1,7): error TS2322: wrong type",
		},
		{
			stdout: "Collecting error-pages",
			stderr: "WARNING: slow\nERROR: No matching distribution found for b\n[notice] A new release of pip",
			want:   "ERROR: No matching distribution found for b",
		},
		{stdout: "compiling", stderr: "warning: old\nno compiler", want: "no compiler"},
		{stdout: "no compiler", stderr: "npm WARN old", want: "no compiler"},
	} {
		at := Place{Dir: t.TempDir(), Env: []string{"OUT=" + tt.stdout, "ERR=" + tt.stderr}}
		err := RunScript(t.Context(), Options{}, &at, `echo "$OUT"; echo "$ERR" >&2; exit 3`)
		if want := "exit status 3: " + tt.want; err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestAScriptFromWindowsIsNamed(t *testing.T) {
	dir := folderWith(t, map[string]string{
		"start": "#!/bin/sh\r\nexit 1\r\n", "steps": "cd .\r\nexit 1\r\n", "marked.sh": "\uFEFF#!/bin/sh\nexit 1\n",
		"bot.js": "#!/usr/bin/env node\r\n", "package.json": `{"scripts": {"prebuild": "sh steps", "test": "x"}}`,
	})
	for command, want := range map[string]string{
		"./start": "start has the line endings", "sh steps": "steps has", "./marked.sh": "byte-order mark",
		"sh -c ./bot.js": "bot.js has", "npm run build": "steps has",
		"node ./bot.js": "", "npm test": "", "cat ./steps": "",
	} {
		words := strings.Fields(command)
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Dir = dir
		if got := scriptFault(cmd); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
	t.Chdir(dir)
	for _, command := range [][]string{{"./start"}, {"/bin/sh", "steps"}} {
		s, err := New(Options{Command: command, Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		why := s.newProcess().run(t.Context(), &nodeLink{log: s.log}, link.Message{})
		if !strings.Contains(why, "(CR LF)") {
			t.Errorf("%q: %s", command, why)
		}
	}
}

func TestAPathIntoTheWorkingDirectoryLeadsIntoTheRelease(t *testing.T) {
	home := folderWith(t, map[string]string{"bot.js": "", "node": ""})
	at := Place{Release: 1, Dir: folderWith(t, map[string]string{"bot.js": "", "python": ""})}
	fill := strings.NewReplacer("HOME", home, "RELEASE", at.Dir).Replace
	for command, want := range map[string]string{
		"HOME/node|HOME/bot.js":            "HOME/node|RELEASE/bot.js",
		"HOME/python|--main=HOME/bot.js":   "RELEASE/python|--main=RELEASE/bot.js",
		"sh|-c|cd HOME && x 'HOME/bot.js'": "sh|-c|cd RELEASE && x 'RELEASE/bot.js'",
		"x|HOME-old/bot.js|/xHOME/bot.js":  "x|HOME-old/bot.js|/xHOME/bot.js",
		"../venv/bin/python|bot.js":        "HOME/../venv/bin/python|bot.js",
	} {
		words := strings.Split(fill(command), "|")
		if got := at.relocate(words, home); strings.Join(got, "|") != fill(want) {
			t.Errorf("%s: %q, want %s", command, got, want)
		}
		if got := (&Place{Dir: home}).relocate(words, home); !slices.Equal(got, words) {
			t.Errorf("%s without a release: %q", command, got)
		}
	}
}
