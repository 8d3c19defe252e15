package setup

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestReleasedHostIsRead: what a release's setup has left on a host is read whole, and gives the node the variables
// that it had. test/released/write-project and write-go-project have written the files.
func TestReleasedHostIsRead(t *testing.T) {
	for kind, check := range map[string]recordCheck{"project": checkWorkersRecord, "go-project": checkGoRecord} {
		folders, err := filepath.Glob("../../test/released/testdata/*/" + kind + "/host")
		if err != nil || len(folders) == 0 {
			t.Fatalf("no release has a host in %s: %v", kind, err)
		}
		for _, folder := range folders {
			commit := filepath.Base(filepath.Join(folder, "../.."))
			t.Run(commit+"/"+kind, func(t *testing.T) { check(t, releasedHostIsRead(t, folder), commit) })
		}
	}
}

// recordCheck compares a record with what a script has had the setup of a commit write.
type recordCheck func(t *testing.T, got *record, commit string)

func checkWorkersRecord(t *testing.T, got *record, commit string) {
	t.Helper()
	if !strings.Contains(got.Version, "+"+commit) || got.Committed.IsZero() {
		t.Errorf("the record has the version %q, committed at %s", got.Version, got.Committed)
	}
	want := &record{
		Bot: "released", ID: "a", Addr: "10.177.0.2", Listen: "10.177.0.2", Command: []string{"python3", "bot.py"},
		Settings: map[string]string{"BOTNODE_DISCORD_API": "http://10.177.0.1:7400/api/v10", "ODD": `a "b" \c`},
		Version:  got.Version, Committed: got.Committed,
	}
	if commit != "fdcbf547" { // later releases give a new cluster daily backups
		want.Settings["BOTNODE_BACKUP_DAILY"] = "true"
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the record is\n%+v, want\n%+v", got, want)
	}
}

func checkGoRecord(t *testing.T, got *record, _ string) {
	t.Helper()
	g := got.Go
	if g == nil || g.Previous == nil {
		t.Fatalf("the record lacks its two builds: %+v", g)
	}
	if g.Serial != 2 || got.Version != g.Build.Name || g.sum() == "" || g.Build.isSameCode(*g.Previous) {
		t.Errorf("the version is %q, and the builds are %+v after %+v", got.Version, g, g.Previous)
	}
	if got.HoldRules == 0 {
		t.Error("the deploy's held rules are lost")
	}
	variables := slices.Concat(g.Former, pairsOf(got.Settings))
	if want := []string{"GREETING=kept-to-ourselves", "GREETING=changed"}; !slices.Equal(variables, want) {
		t.Errorf("the former and the present variables are %q, want %q", variables, want)
	}
}

// releasedHostIsRead returns the host's record, after it has checked that nothing of it is lost when it is written.
func releasedHostIsRead(t *testing.T, folder string) *record {
	t.Helper()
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
	return m.record
}
