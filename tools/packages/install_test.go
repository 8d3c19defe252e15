//go:build unix

package packages

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// standIn takes the binary's place. It ends in bytes that are no text, as a binary has them.
const standIn = `#!/bin/sh
case $1 in
exit) exit "$2" ;;
die) kill -"$2" $$ ;;
wait)
	trap 'exit 41' HUP; trap 'exit 42' INT; trap 'exit 43' QUIT; trap 'exit 55' TERM
	echo waiting
	while kill -0 $PPID; do sleep 0.05; done ;;
*) printf '[%s]' "$@"; cat; printf error >&2 ;;
esac
exit
` + "\xff\r\n\x00"

// TestMain catches the signals that the tests were started to ignore, as by nohup. The stand-in would inherit that,
// and a shell can't trap such a signal.
func TestMain(m *testing.M) {
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
	m.Run()
}

// machine is a user's computer without a network. Its folder has the files of a release.
type machine struct {
	*testing.T
	dir    string
	system System
}

func newMachine(t *testing.T, needs ...string) *machine {
	t.Parallel()
	if err := exec.Command(needs[0], needs[1:]...).Run(); err != nil {
		t.Skipf("%q: %v", needs, err)
	}
	system, err := SystemOf(runtime.GOOS + "/" + runtime.GOARCH)
	if err != nil {
		t.Skip(err)
	}
	return &machine{T: t, dir: t.TempDir(), system: system}
}

// save writes a package to the machine, and returns its path.
func (m *machine) save(f File, err error) string {
	m.Helper()
	path := filepath.Join(m.dir, made(m.T)(f, err).Name)
	if err := os.WriteFile(path, f.Content, 0o600); err != nil {
		m.Fatal(err)
	}
	return path
}

func (m *machine) command(words ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(m.Context(), 2*time.Minute)
	m.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir = m.dir
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "npm_config_cache="+m.dir+"/cache", "npm_config_offline=true",
		"npm_config_update_notifier=false", "npm_config_audit=false", "PIP_DISABLE_PIP_VERSION_CHECK=1")
	return cmd
}

// ends runs a command, and wants it to end in a certain way, with certain words in its output.
func (m *machine) ends(cmd *exec.Cmd, want, words string) {
	m.Helper()
	out, err := cmd.CombinedOutput()
	if fmt.Sprint(cmd.ProcessState) != want || !strings.Contains(string(out), words) {
		m.Fatalf("%q: %v, want %s and %q in:\n%s", cmd.Args, err, want, words, out)
	}
}

// isTransparent wants a program to behave as the stand-in itself does.
func (m *machine) isTransparent(program string) {
	m.Helper()
	echo := m.command(program, "a b", "", "--", "$HOME", "--version")
	echo.Stdin = strings.NewReader("input")
	m.ends(echo, "exit status 0", "[a b][][--][$HOME][--version]inputerror")
	m.ends(m.command(program, "exit", "3"), "exit status 3", "")
	m.ends(m.command(program, "die", "TERM"), "signal: terminated", "")
	m.ends(m.command(program, "die", "KILL"), "signal: killed", "")
	for _, s := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM} {
		if got, want := m.exitCodeAfter(program, s), 40+int(s); got != want {
			m.Errorf("after the signal %q the exit code is %d, want %d", s, got, want)
		}
	}
}

// exitCodeAfter sends a signal to a running program alone, as a supervisor does.
func (m *machine) exitCodeAfter(program string, s syscall.Signal) int {
	m.Helper()
	cmd := m.command(program, "wait")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		_, err = bufio.NewReader(out).ReadString('\n')
	}
	if err == nil {
		err = cmd.Process.Signal(s)
	}
	if err != nil {
		m.Fatal(err)
	}
	_ = cmd.Wait() // the exit code says how it went
	return cmd.ProcessState.ExitCode()
}

func TestNPMInstallsGlobally(t *testing.T) {
	m := newMachine(t, "npm", "--version")
	r := testRelease("1.2.3")
	install := []string{"npm", "install", "--global", "--offline", "--ignore-scripts", "--prefix", m.dir}
	program := filepath.Join(m.dir, "bin", "botnode")

	m.ends(m.command(append(install, m.save(r.NPMLauncher()))...), "exit status 0", "")
	m.ends(m.command(program), "exit status 1", m.system.npmName()+", which has the binary for this system, isn't")

	binary := m.save(r.NPMBinary(m.system, []byte(standIn)))
	m.ends(m.command(append(install, m.save(r.NPMLauncher()), binary)...), "exit status 0", "")
	m.isTransparent(program)

	m.ends(m.command(append(install, m.save(testRelease("1.2.4").NPMLauncher()))...), "exit status 0", "")
	m.ends(m.command(program), "exit status 1", "has version 1.2.3, and botnode has 1.2.4")
}

func TestNPXFindsItInAProject(t *testing.T) {
	m := newMachine(t, "npm", "--version")
	r := testRelease("1.2.3")
	m.save(File{Name: "package.json", Content: []byte("{}")}, nil)
	files := []string{m.save(r.NPMLauncher()), m.save(r.NPMBinary(m.system, []byte(standIn)))}
	m.ends(m.command(append([]string{"npm", "install", "--offline"}, files...)...), "exit status 0", "added 2 packages")
	m.ends(m.command("npx", "botnode", "exit", "3"), "exit status 3", "")

	m.save(File{Name: "other.cjs", Content: []byte("Object.defineProperty(process, 'arch', {value: 'mips'})")}, nil)
	elsewhere := m.command("node", "--require", "./other.cjs", "node_modules/.bin/botnode")
	m.ends(elsewhere, "exit status 1", "there is no binary for "+m.system.npmOS+"-mips")
}

func TestPipPicksTheWheelOfItsSystem(t *testing.T) {
	m := newMachine(t, "python3", "-c", "import pip")
	for _, s := range Systems {
		binary := "the binary of another system"
		if s.String() == m.system.String() {
			binary = standIn
		}
		m.save(testRelease("1.2.3-rc.1").Wheel(s, []byte(binary)))
	}
	pip := m.command("python3", "-m", "pip", "install", "--no-index", "--find-links", ".", "--target", "env", "botnode")
	m.ends(pip, "exit status 0", "botnode-1.2.3rc1")
	program := filepath.Join(m.dir, "env", "bin", "botnode")
	if got, err := os.ReadFile(program); string(got) != standIn {
		t.Fatalf("the installed program is %q, %v", got, err)
	}
	m.isTransparent(program)
}
