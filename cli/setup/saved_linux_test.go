package setup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

// runSaved calls a function of scripts/saved.sh, with the lists in dir/pm2.
func runSaved(t *testing.T, dir, call string, args ...string) string {
	text := savedScript(`pm2_homes() { echo "$TEST_HOME"; }; ` + call)
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-c", text, "sh"}, args...)...)
	cmd.Env = append(os.Environ(), "TEST_HOME="+dir+"/pm2")
	cmd.Stdin = strings.NewReader("\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return string(out)
}

// In the lists of this test, @ stands for the folder that has all files.
func TestOnlyTheBotsEntryLeavesTheHost(t *testing.T) {
	entry := func(name, folder, value string) string {
		return fmt.Sprintf("{\n\t\"name\": %q, \"env\": {\"A\": %s, \"N\": -1.5e3}, \"pm_cwd\": \"@/%s\",\r\n"+
			`"pm_exec_path": "@/%[3]s/a.js", "watch": false, "exec_interpreter": "node", "status": "stopped"}`, name,
			value, folder)
	}
	list := func(entries ...string) string { return "[" + strings.Join(entries, ",") + "]" }
	bot := entry("the bot", "my bot", `"é  \"}]\\ $(x) \n"`)
	other := entry("other", "my bot2", `"secret"`)
	web := entry("web", "my bot", `"secret"`)
	const taken = "the bot [node a.js] map[A:é  \"}]\\ $(x) \n N:-1.5e3]"
	for name, tt := range map[string]struct {
		saved, older, app, notBot, want string
		isOfStranger                    bool
	}{
		"among others":   {saved: list(other, bot, other), older: list(web), want: taken},
		"deleted":        {saved: list(other), older: list(bot, other), want: taken},
		"a damaged list": {saved: "[" + web + ",", older: list(bot), want: taken},
		"two instances":  {saved: list(bot, bot), want: taken},
		"not there":      {saved: list(other), want: "<nil>"},
		"beside a dashboard": {saved: list(web, bot),
			want: "it has the bot, web, and nothing says which one is the bot"},
		"chosen by its name":     {saved: list(web, bot), app: "the bot", want: taken},
		"the other isn't it":     {saved: list(web, bot), notBot: "/my bot:web", want: taken},
		"the list of a stranger": {saved: list(web), isOfStranger: true, want: "<nil>"},
	} {
		dir := folderWith(t, map[string]string{"my bot/a.js": "", "my bot2/a.js": "", "pm2/pm2.log": ""})
		for file, text := range map[string]string{"dump.pm2": tt.saved, "dump.pm2.bak": tt.older} {
			_ = os.WriteFile(filepath.Join(dir, "pm2", file), []byte(strings.ReplaceAll(text, "@", dir)), 0o600)
		}
		if tt.isOfStranger && os.Chown(dir+"/pm2/dump.pm2", 12345, 12345) != nil {
			continue // only root can give a file away
		}
		out := runSaved(t, dir, `saved_bot "$@"`, dir+"/my bot", tt.app, dir+tt.notBot)
		f := formerOfSaved(out, ssh.Host{Name: "a"})
		got := fmt.Sprint(f.err)
		if f.app != nil {
			got = fmt.Sprint(f.app.Name, " ", f.app.Command, " ", f.app.Env)
		}
		if got != tt.want || strings.Contains(out, "secret") {
			t.Errorf("%s: got %q, want %q, from:\n%s", name, got, tt.want, out)
		}
	}
}

func TestTheFoldersWithATokenAreNamed(t *testing.T) {
	dir := folderWith(t, map[string]string{"pm2/dump.pm2": `[{"pm_cwd": "/srv/web", "env": {"T": "secret"}},
		{"pm_cwd": "/srv/my bot", "env": {"T": "` + liveToken + `"}}]`})
	if out := runSaved(t, dir, "token_folders"); out != "\ntoken /srv/my bot\n" {
		t.Errorf("got %q", out)
	}
}
