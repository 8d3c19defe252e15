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
	for _, kind := range []string{"project", "go-project"} {
		for _, folder := range foldersNamed(t, kind) {
			t.Run(releaseOf(folder)+"/"+kind, func(t *testing.T) { projectOpens(t, folder, kind == "go-project") })
		}
	}
}

func projectOpens(t *testing.T, folder string, inGo bool) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(folder)))
	file, err := project.Find(dir)
	must(t, err)
	if len(file.Hosts) != 1 || file.Hosts[0].String() != "admin@a" {
		t.Fatalf("the hosts are %v, want admin@a", file.Hosts)
	}
	command := []string{"python3", "bot.py"}
	settings := map[string]string{"ODD": `a "b" \c`}
	if inGo {
		command = nil
		settings = map[string]string{"GREETING": "changed"}
	}
	settings["BOTNODE_DISCORD_API"] = "http://10.177.0.1:7400/api/v10"
	if !slices.Equal(file.Command, command) || file.InGo != inGo {
		t.Errorf("the command is %q, and go is %v; want %q and %v", file.Command, file.InGo, command, inGo)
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
		NodeSettings: settings,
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
