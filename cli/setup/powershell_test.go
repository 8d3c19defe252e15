//go:build linux

package setup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

func TestTheCureForPowerShellRunsThere(t *testing.T) {
	const name = "it's $data.db"
	const data = "\xff\x00\r\n\xfe"
	old := folderWith(t, map[string]string{name: data})
	c := &dataCopy{
		source: &Folder{Host: ssh.Host{Name: "old"}, Dir: old}, data: []string{name}, files: []fileInfo{{name: name}},
	}
	cure := c.putCommand("windows")
	if strings.Contains(cure, "mktemp") || strings.Contains(cure, "&&") {
		t.Fatal(cure)
	}
	if _, err := exec.LookPath("pwsh"); err != nil {
		t.Skip(err)
	}
	bin := t.TempDir()
	for program, text := range map[string]string{"ssh": `sh -c "$2"`, "botnode": `echo "$3"; cat "$5"`} {
		if err := os.WriteFile(filepath.Join(bin, program), []byte("#!/bin/sh\n"+text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	run := func() string {
		cmd := exec.Command("pwsh", "-NoProfile", "-Command", cure)
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "TMPDIR="+t.TempDir(),
			"POWERSHELL_TELEMETRY_OPTOUT=1", "POWERSHELL_UPDATECHECK=Off")
		out, _ := cmd.Output()
		return string(out)
	}
	if got := run(); got != "./"+name+"\n"+data {
		t.Errorf("%s\nprints %q", cure, got)
	}
	if err := os.Remove(filepath.Join(old, name)); err != nil {
		t.Fatal(err)
	}
	if got := run(); got != "" {
		t.Errorf("it goes on after tar has failed: %q", got)
	}
}
