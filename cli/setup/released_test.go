package setup

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// TestReleasedHostIsRead: what a release's setup has left on a host is read whole, and gives the node the variables
// that it had. test/released/write-project has written the files.
func TestReleasedHostIsRead(t *testing.T) {
	folders, err := filepath.Glob("../../test/released/testdata/*/project/host")
	if err != nil || len(folders) == 0 {
		t.Fatalf("no release has a host: %v", err)
	}
	for _, folder := range folders {
		commit := filepath.Base(filepath.Join(folder, "../.."))
		t.Run(commit, func(t *testing.T) { releasedHostIsRead(t, folder, commit) })
	}
}

func releasedHostIsRead(t *testing.T, folder, commit string) {
	file := func(name string) string {
		text, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	// scripts/look.sh shows each file as one line.
	line := func(key, name string) string { return key + " " + strings.ReplaceAll(file(name), "\n", "") + "\n" }
	var m machine
	if err := m.read(line("identity", "node.json") + line("record", "setup.json")); err != nil {
		t.Fatal(err)
	}
	if m.identity.Node != "a" || m.cluster() == "" {
		t.Errorf("the identity is %+v", m.identity)
	}
	if !strings.Contains(m.record.Version, "+"+commit) || m.record.Committed.IsZero() {
		t.Errorf("the record has the version %q, committed at %s", m.record.Version, m.record.Committed)
	}
	want := &record{
		Bot: "released", ID: "a", Addr: "10.177.0.2", Listen: "10.177.0.2", Command: []string{"python3", "bot.py"},
		Settings: map[string]string{"BOTNODE_DISCORD_API": "http://10.177.0.1:7400/api/v10", "ODD": `a "b" \c`},
		Version:  m.record.Version, Committed: m.record.Committed,
	}
	if commit != "fdcbf547" { // later releases give a new cluster daily backups
		want.Settings["BOTNODE_BACKUP_DAILY"] = "true"
	}
	if !reflect.DeepEqual(m.record, want) {
		t.Errorf("the record is\n%+v, want\n%+v", m.record, want)
	}

	var stored, written map[string]any
	if err := json.Unmarshal([]byte(file("setup.json")), &stored); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(m.record.files()["setup.json"], &written); err != nil {
		t.Fatal(err)
	}
	for key, value := range stored {
		if !reflect.DeepEqual(written[key], value) {
			t.Errorf("%s is written back as %v, want %v", key, written[key], value)
		}
	}
	for variable := range strings.Lines(withoutComments(file("botnode.env"))) {
		if !strings.Contains(m.record.environment(), "\n"+variable) {
			t.Errorf("the node's environment lacks %q", variable)
		}
	}
}
