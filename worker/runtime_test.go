//go:build unix

package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckRuntime(t *testing.T) {
	home := t.TempDir()
	release := t.TempDir()
	for name, text := range map[string]string{
		"bin/own-runtime": "\x7fELF",
		"bin/tool":        "#!/usr/bin/env own-runtime\n",
		"bin/orphan":      "#! /usr/bin/env no-such-runtime\n",
		"start":           "#!/bin/sh -e",
		"options":         "#!/usr/bin/env -S no-such-runtime --flag\n",
		"moved":           "#!/no/such/python\n",
		"empty":           "#!",
	} {
		path := filepath.Join(release, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(release, "plain"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for program, want := range map[string]string{
		"sh": "", "own-runtime": "", "tool": "", "./start": "", "./options": "", "./empty": "", home + "/start": "",
		"no-such-runtime": `program "no-such-runtime": executable file not found`,
		"orphan":          `"no-such-runtime": executable file not found in $PATH; orphan needs it`,
		"./moved":         `program "/no/such/python"`,
		"./plain":         "permission denied",
		"./missing":       `program "./missing"`,
	} {
		o := Options{Command: []string{program, "bot.js"}, Dir: home}
		err := o.CheckRuntime(&Place{Release: 1, Dir: release, Bin: []string{filepath.Join(release, "bin")}})
		isFault := err != nil
		if isFault != (want != "") {
			t.Errorf("%s: got %v, want %q", program, err, want)
		} else if isFault && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: no %q in %v", program, want, err)
		}
	}
	o := Options{Command: []string{"bin/tool"}}
	if err := o.CheckRuntime(&Place{Dir: release, Variables: []string{"PATH=" + release + "/bin"}}); err != nil {
		t.Errorf("with a PATH from `botnode env`: %v", err)
	}
}
