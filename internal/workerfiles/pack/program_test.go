//go:build unix

package pack

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const forMacOS = "=\xcf\xfa\xed\xfe"

func TestTheCommandsCompiledProgramIsSent(t *testing.T) {
	dir := folder(t, "main.go", "bot"+forMacOS, "out/x/bot"+forMacOS, "out/other", "bin/bot"+forMacOS, "run=#!/bin/sh",
		"env/pyvenv.cfg", "env/python"+forMacOS, "out/data/bot"+forMacOS, ".gitignore=bot\nout\nrun\nenv")
	const nothing = "main.go; bin/bot bot out run"
	for program, want := range map[string]string{
		"./bot":        "bot main.go; bin/bot out run",
		"bin/bot":      "bin/bot main.go; bot out run",
		"./out/x/bot":  "main.go out/x/bot; bin/bot bot out/other run",
		"./run":        nothing,
		"env/python":   nothing,
		"out/data/bot": nothing,
		"/bin/sh":      nothing,
		"../001/bot":   nothing,
	} {
		r := packed(t, Options{Dir: dir, Replicated: []string{"out/data"}})
		must(t, r.AddProgram([]string{program}))
		wantText(t, names(r.Set)+"; "+strings.Join(r.Ignored, " "), want)
		if f := r.Set.Get(strings.TrimPrefix(program, "./")); f != nil && f.Kind != fileset.Executable {
			t.Errorf("%s isn't executable", program)
		}
	}
}

func TestAProgramThatCannotRunIsRefused(t *testing.T) {
	dir := folder(t, "main.go", "bot"+forMacOS, "large"+forMacOS, ".gitignore=bot\nlarge")
	must(t, os.Truncate(dir+"/large", 2<<20))
	for program, want := range map[string]string{
		"./bot":   "compiled for macOS, and the server is Linux",
		"bot":     "in their PATH",
		"./other": "has no program ./other",
		"./large": "which has 2 MiB, the release exceeds the limit of 1 MiB",
	} {
		r := packed(t, Options{Dir: dir})
		command := []string{program}
		if got := fmt.Sprint(cmp.Or(r.AddProgram(command), r.CheckCommand(command))); !strings.Contains(got, want) {
			t.Errorf("%s: %s", program, got)
		}
	}
}
