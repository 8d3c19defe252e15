package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/botnode/botnode/internal/hosts/project"
)

// TestReleasedProjectOpens: the project file and the private folder of a release's `botnode setup` are read whole.
// The host's record is tested in cli/setup, and a restore of the project's backup in test/setup.
func TestReleasedProjectOpens(t *testing.T) {
	for _, folder := range foldersNamed(t, "project") {
		t.Run(releaseOf(folder), func(t *testing.T) { projectOpens(t, folder) })
	}
}

func projectOpens(t *testing.T, folder string) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(folder)))
	file, err := project.Find(dir)
	must(t, err)
	if len(file.Hosts) != 1 || file.Hosts[0].String() != "admin@a" {
		t.Fatalf("the hosts are %v, want admin@a", file.Hosts)
	}
	if want := []string{"python3", "bot.py"}; !slices.Equal(file.Command, want) {
		t.Errorf("the command is %q, want %q", file.Command, want)
	}

	secrets, err := file.Secrets(func(string) (string, bool) { return filepath.Join(dir, "config"), true })
	must(t, err)
	stored := readObject(t, filepath.Join(secrets.Dir, "secrets.json"))
	text := func(key string) string {
		value, _ := stored[key].(string)
		if value == "" {
			t.Errorf("the released secrets lack %s", key)
		}
		return value
	}
	want := &project.Secrets{
		Dir: secrets.Dir, Hosts: []string{"admin@a"}, Cluster: text("cluster"),
		AdminToken: text("admin_token"), DeployToken: text("deploy_token"), BotToken: "released.bots.token",
		NodeSettings: map[string]string{"BOTNODE_DISCORD_API": "http://10.177.0.1:7400/api/v10", "ODD": `a "b" \c`},
	}
	if releaseOf(folder) != "fdcbf547" { // later releases store more
		want.NodeSettings["BOTNODE_BACKUP_DAILY"] = "true"
		want.BotName = "simbot"
		want.Folder = text("folder")
	}
	if !reflect.DeepEqual(secrets, want) || !secrets.MadeFor(file.Hosts[0]) {
		t.Errorf("the secrets are\n%+v, want\n%+v", secrets, want)
	}
	for _, path := range []string{secrets.BackupKeyFile(), secrets.BackupDir()} {
		if _, err := os.Stat(path); err != nil {
			t.Error(err)
		}
	}

	// A colleague may still use the released program, so a later setup must not drop or rename anything.
	must(t, secrets.Save())
	saved := readObject(t, filepath.Join(secrets.Dir, "secrets.json"))
	for key, value := range stored {
		if !reflect.DeepEqual(saved[key], value) {
			t.Errorf("%s is saved as %v, want %v", key, saved[key], value)
		}
	}
}

func readObject(t *testing.T, path string) (object map[string]any) {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	must(t, json.Unmarshal(text, &object))
	return object
}
