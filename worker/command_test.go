//go:build unix

package worker

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/worker/link"
)

func TestEachStartFollowsTheLink(t *testing.T) {
	current := filepath.Join(t.TempDir(), "current")
	deploy := func() string {
		release, err := filepath.EvalSymlinks(t.TempDir())
		err = errors.Join(err, os.Symlink("/usr/bin/printenv", release+"/printenv"),
			os.RemoveAll(current), os.Symlink(release, current))
		if err != nil {
			t.Fatal(err)
		}
		return release
	}
	release := deploy()
	t.Chdir(current)
	s, err := New(Options{Command: []string{"./printenv", "PWD"}, Environment: Environment{Variables: os.Environ()}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 {
		var at Place
		_, err := s.prepare(t.Context(), &at)
		cmd := s.command(s.o.Command, &at, "", copyKey)
		if err != nil {
			t.Fatal(err)
		}
		if out, err := cmd.Output(); string(out) != release+"\n" {
			t.Errorf("%q, %v; want %s", out, err, release)
		}
		if err := os.RemoveAll(release); err != nil {
			t.Fatal(err)
		}
		release = deploy()
	}
}

func TestEachCopyHasItsOwnPM2(t *testing.T) {
	b := newBed(t, `echo "$PM2_DAEMON_RPC_PORT" # pm2-runtime`)
	l := b.started()
	l.start(2)
	l.expect(link.OpEnded)
	l.expect(link.OpEnded)
	first := b.line()
	if _, err := os.Stat(filepath.Dir(first)); err == nil || first == b.line() {
		t.Errorf("%s is shared, or left behind", first)
	}
}

func TestRunsPM2(t *testing.T) {
	for _, tt := range []struct {
		command, file, text string
		want                bool
	}{
		{"npx pm2 start bot.js --no-daemon", "bot.js", "", true},
		{"npm start", "package.json", `{"scripts": {"start": "pm2-runtime bot.js"}}`, true},
		{"./start", "start", "exec pm2-runtime bot.js", true},
		{"node bot.js", "bot.js", "exec('pm2 restart lavalink')", false},
	} {
		words := strings.Fields(tt.command)
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Dir = t.TempDir()
		if err := os.WriteFile(filepath.Join(cmd.Dir, tt.file), []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if runsPM2(cmd) != tt.want {
			t.Errorf("%s: want %v", tt.command, tt.want)
		}
	}
}
