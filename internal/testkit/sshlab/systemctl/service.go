//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// path is the PATH that systemd gives a service.
const path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// service is the name of a unit, such as botnode.service. While a service is active, a process of this program
// supervises it.
type service string

func serviceOf(name string) service {
	return service(strings.TrimSuffix(name, ".service") + ".service")
}

func (s service) log() string     { return "/var/log/" + string(s) + ".log" }
func (s service) pidFile() string { return "/run/" + string(s) + ".pid" }
func (s service) link() string    { return filepath.Join(wanted, string(s)) }

func (s service) isActive() bool {
	_, err := os.Stat(s.pidFile())
	return err == nil
}

func (s service) isEnabled() bool {
	_, err := os.Stat(s.link())
	return err == nil
}

func (s service) enable(now bool) error {
	file, err := s.file()
	if err != nil {
		return err
	}
	if !s.isEnabled() {
		err = errors.Join(os.MkdirAll(wanted, 0o755), os.Symlink(file, s.link())) //nolint:gosec // as systemd has it
	}
	if err != nil || !now {
		return err
	}
	return s.start()
}

// disable fails for a unit whose file is gone, as systemd does, and then stops nothing.
func (s service) disable(now bool) error {
	if _, err := s.file(); err != nil {
		return err
	}
	if err := os.RemoveAll(s.link()); err != nil || !now {
		return err
	}
	return s.stop()
}

// resetFailed has no failure to forget. Like systemd, it fails for a unit that isn't in use.
func (s service) resetFailed() error {
	if s.isActive() || s.isEnabled() {
		return nil
	}
	return fmt.Errorf("unit %s not loaded", s)
}

// start returns when the service's program has been executed. Until then the supervisor keeps its output open.
func (s service) start() error {
	if s.isActive() {
		return nil
	}
	cmd := exec.CommandContext(context.Background(), "/proc/self/exe", "supervise", string(s))
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + path}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	failure, err := io.ReadAll(out)
	if len(failure) > 0 {
		return fmt.Errorf("job for %s failed: %s", s, failure)
	}
	return err
}

// stop returns when the service's program has ended.
func (s service) stop() error {
	if !s.isActive() {
		_, err := s.file()
		return err
	}
	text, _ := os.ReadFile(s.pidFile()) // the service may have ended just now
	if pid, err := strconv.Atoi(string(text)); err == nil {
		_ = syscall.Kill(pid, syscall.SIGTERM)
	}
	for s.isActive() {
		_ = pause.For(context.Background(), 10*time.Millisecond)
	}
	return nil
}

// supervise runs the service until it is stopped, or ends in a way that the unit doesn't restart.
func (s service) supervise() error {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	//nolint:gosec // any user may ask whether a service is active
	if err := os.WriteFile(s.pidFile(), []byte(strconv.Itoa(os.Getpid())), 0o644); err != nil {
		_, _ = fmt.Fprint(os.Stdout, err)
		return err
	}
	defer func() { _ = os.Remove(s.pidFile()) }()
	for {
		u, cmd, err := s.execute(ctx)
		if err != nil {
			_, _ = fmt.Fprint(os.Stdout, err)
			return err
		}
		_ = os.Stdout.Close() // tells start that the program runs
		_ = cmd.Wait()        // the exit code says enough
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		if !u.restartsAfter(cmd.ProcessState.ExitCode()) {
			return nil
		}
		if err := pause.For(ctx, u.seconds("RestartSec", "1")); err != nil {
			return err
		}
	}
}

func (u unit) restartsAfter(code int) bool {
	if slices.Contains(u.words("RestartPreventExitStatus"), strconv.Itoa(code)) {
		return false
	}
	if u.last("Restart", "no") == "on-failure" {
		return code != 0
	}
	return u.last("Restart", "no") == "always"
}

func (u unit) seconds(key, otherwise string) time.Duration {
	d, _ := time.ParseDuration(u.last(key, otherwise) + "s") // botnode's units give plain seconds
	return d
}

// execute starts the service's program. When ctx ends, the program is stopped as systemd stops it.
func (s service) execute(ctx context.Context) (unit, *exec.Cmd, error) {
	u, err := s.load()
	if err != nil {
		return nil, nil, err
	}
	words, err := u.command()
	if err != nil {
		return nil, nil, err
	}
	log, err := os.OpenFile(s.log(), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir = u.last("WorkingDirectory", "/")
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = u.seconds("TimeoutStopSec", "90")
	if err := u.prepare(cmd); err != nil {
		return nil, nil, err
	}
	return u, cmd, cmd.Start()
}

// prepare gives a command the unit's user, umask, state directory and environment.
func (u unit) prepare(cmd *exec.Cmd) error {
	account, err := user.Lookup(u.last("User", "root"))
	if err != nil {
		return err
	}
	uid, _ := strconv.Atoi(account.Uid) // both are numbers on Unix
	gid, _ := strconv.Atoi(account.Gid)
	credential := &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)} //nolint:gosec // ids have 32 bits
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: credential}
	cmd.Env = []string{"PATH=" + path, "HOME=" + account.HomeDir, "USER=" + account.Username}
	if name := u.last("StateDirectory", ""); name != "" {
		dir := filepath.Join("/var/lib", name)
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chown(dir, uid, gid)); err != nil {
			return err
		}
		cmd.Env = append(cmd.Env, "STATE_DIRECTORY="+dir)
	}
	mask, err := strconv.ParseInt(u.last("UMask", "0022"), 8, 0)
	if err != nil {
		return err
	}
	syscall.Umask(int(mask))
	env, err := u.environment()
	cmd.Env = append(cmd.Env, env...)
	return err
}
