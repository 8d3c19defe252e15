package setup

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestTheScriptFindsTheBot gives scripts/starters.sh the files of a host. @ stands for the folder that has them.
func TestTheScriptFindsTheBot(t *testing.T) {
	const token = "M12345678901234567890123.secret"
	entry := func(name, folder, rest string) string {
		return fmt.Sprintf(`{"env": {"name": "x", "status": "stopped", "A": "\"}]secret\\"}, "restart_time": 0, `+
			`"name": %q, "pm_cwd": %q, "exec_interpreter": "none", %s}`, name, folder, rest)
	}
	const node = `"pm_exec_path": "/usr/bin/npm", "args": ["start"], "status": "online"`
	bot := "[" + entry("bot", "@/my bot", node) + "]"
	const unit = "[Service]\nWorkingDirectory=@/my bot\nExecStart=/usr/bin/python3 bot.py\n"
	type files = map[string]string
	for name, tt := range map[string]struct {
		files   files
		enabled string
		want    string
	}{
		"saved":               {files: files{"pm2/dump.pm2": bot}, want: "saved starts bot @/my bot;"},
		"saved as stopped":    {files: files{"pm2/dump.pm2": strings.Replace(bot, "online", "stopped", 1)}, want: "saved stopped bot @/my bot;"},
		"deleted":             {files: files{"pm2/dump.pm2": "[]", "pm2/dump.pm2.bak": bot}, want: "former starts bot @/my bot;"},
		"only the older list": {files: files{"pm2/dump.pm2.bak": bot}, want: "saved starts bot @/my bot;"},
		"a damaged list":      {files: files{"pm2/dump.pm2": bot[:len(bot)-1], "pm2/dump.pm2.bak": bot}, want: "saved starts bot @/my bot;"},
		"an empty file":       {files: files{"pm2/dump.pm2": "", "pm2/dump.pm2.bak": bot}, want: "saved starts bot @/my bot;"},
		"a schedule": {
			files: files{"pm2/dump.pm2": "[" + entry("bot", "@/my bot", node+`, "cron_restart": "0 4 * * *"`) + "]"},
			want:  "saved scheduled bot @/my bot;",
		},
		"the token is in the environment, and another bot follows": {
			files: files{"pm2/dump.pm2": "[" + entry("bot", "@/plain", node+`, "T": "`+token+`"`) + ",\n" + entry("b", "@/other", node) + "]"},
			want:  "saved starts bot @/plain;saved starts  ;",
		},
		"a name with a secret": {
			files: files{"pm2/dump.pm2": "[" + entry("A=secret node bot", "@/my bot", node) + "]"}, want: "saved starts NAME @/my bot;",
		},
		"started from elsewhere": {
			files: files{"pm2/dump.pm2": "[" + entry("bot", "@", `"pm_exec_path": "@/js/src/bot.js"`) + "]"}, want: "saved starts bot @/js;",
		},
		"the token is only in comments": {
			files: files{
				"pm2/dump.pm2": "[" + entry("dev", "@/dev", node) + "]",
				"dev/.env":     "#T=" + token + "\nT=other", "dev/config.js": "  // " + token,
			},
			want: "saved starts  ;",
		},
		"Lavalink in the bot's folder": {
			files: files{"pm2/dump.pm2": "[" + entry("l", "@/my bot", `"pm_exec_path": "/bin/sh", "args": ["-c", "java -jar L.jar"]`) + "]"},
			want:  "saved starts  ;",
		},

		"a disabled unit": {files: files{"etc/bot.service": unit}, want: "user stopped bot.service @/my bot;"},
		"an enabled unit": {files: files{"lib/bot.service": unit}, enabled: "bot.service", want: "user starts bot.service @/my bot;"},
		"another bot's unit": {
			files: files{"etc/b.service": "#T=" + token + "\nWorkingDirectory=@/other\nExecStart=node b.js"}, enabled: "b.service",
		},
		"a template": {
			files:   files{"etc/b@.service": "WorkingDirectory=%h/%i\nExecStart=/usr/bin/env \\\n  npm start"},
			enabled: "b@js.service", want: "user starts b@js.service @/js;",
		},
		"a drop-in with the token": {
			files: files{"etc/b.service": "WorkingDirectory=@/plain\nExecStart=@/plain/run", "etc/b.service.d/a.conf": "Environment=T=" + token},
			want:  "user stopped b.service @/plain;",
		},
		"a file of variables": {
			files: files{"etc/b.service": "EnvironmentFile=-@/my bot/.env\nWorkingDirectory=@/plain\nExecStart=node b.js"},
			want:  "user stopped b.service @/plain;",
		},
		"a name that systemd doesn't allow": {
			files: files{"etc/b@.service": unit}, enabled: "b@x|g;s|y|y.service", want: "user stopped b@.service @/my bot;",
		},
		"an instance with a backslash": {
			files:   files{"etc/b@.service": "WorkingDirectory=%h/js\nExecStart=node %i"},
			enabled: `b@\1.service`, want: `user stopped b@.service @/js;user starts b@\1.service @/js;`,
		},
		"a file of variables that looks like an option": {
			files: files{"etc/b.service": "EnvironmentFile=---version\nWorkingDirectory=@/plain\nExecStart=node b.js"},
		},
		"the node's own unit": {files: files{"etc/botnode.service": unit}, enabled: "botnode.service"},
	} {
		dir := folderWith(t, files{
			"my bot/.env": "T=" + token, "js/config.json": token, "js/src/bot.js": "", "plain/run": "#!/bin/sh",
			"other/.env": "T=N" + token[1:],
		})
		for path, text := range tt.files {
			path = filepath.Join(dir, path)
			_ = os.MkdirAll(filepath.Dir(path), 0o700)
			_ = os.WriteFile(path, []byte(strings.ReplaceAll(text, "@", dir)), 0o600)
		}
		if tt.enabled != "" {
			_ = os.MkdirAll(dir+"/etc/default.target.wants", 0o700)
			_ = os.Symlink("../"+tt.enabled, dir+"/etc/default.target.wants/"+tt.enabled)
		}
		text := script("rivals", "starters") + `pm2_lists "$1/pm2"; units user me "$1" "$1/etc" "$1/lib"`
		cmd := exec.CommandContext(t.Context(), "sh", "-c", text, "sh", dir)
		cmd.Stdin = strings.NewReader(botOf(token) + ".\n")
		out, _ := cmd.CombinedOutput() // the output says more than the exit code
		var got strings.Builder
		for _, s := range readOldBot(string(out)).starters {
			fmt.Fprintf(&got, "%s %s %s %s;", s.list, s.state, s.name, strings.Replace(s.folder, dir, "@", 1))
		}
		if got.String() != tt.want || strings.Contains(string(out), "secret") {
			t.Errorf("%s: got %q, want %q, from:\n%s", name, got.String(), tt.want, out)
		}
	}
}

func TestAPipeAmongTheUnitsIsNotRead(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(dir+"/a.service", 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", script("rivals", "starters")+`units user me "$1" "$1"`, "sh", dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
}
