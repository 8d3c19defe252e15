package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/tools/packages"
)

// shells are those that the program writes completions for, with the endings of the files.
var shells = map[string]string{"bash": "bash", "zsh": "zsh", "fish": "fish", "powershell": "ps1"}

// output runs a program and returns what it prints.
func output(env []string, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w: %s", err, exit.Stderr)
	}
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

// source builds the program for this machine, and has it print its version and write its completions. The version is
// the library's constant, which programs that others build show too. So a tag that says something else is a mistake.
func source(work string) (version string, at time.Time, err error) {
	host := filepath.Join(work, "host")
	if _, err := output([]string{"CGO_ENABLED=0"}, "go", "build", "-o",
		host+string(filepath.Separator), "./cmd/botnode"); err != nil {
		return "", at, err
	}
	program := filepath.Join(host, "botnode")
	said, err := output(nil, program, "version")
	if err != nil {
		return "", at, err
	}
	version, _, _ = strings.Cut(strings.TrimPrefix(said, "botnode "), "+") // without the commit
	tags, err := output(nil, "git", "tag", "--points-at", "HEAD", "v*")
	if err != nil {
		return "", at, err
	}
	if err := fits(version, strings.Fields(tags)); err != nil {
		return "", at, err
	}
	for shell, ending := range shells {
		text, err := output(nil, program, "completion", shell)
		if err != nil {
			return "", at, err
		}
		if err := os.WriteFile(filepath.Join(work, "botnode."+ending), []byte(text+"\n"), 0o600); err != nil {
			return "", at, err
		}
	}
	committed, err := output(nil, "git", "log", "-1", "--format=%ct")
	if err != nil {
		return "", at, err
	}
	seconds, err := strconv.ParseInt(committed, 10, 64)
	return version, time.Unix(seconds, 0).UTC(), err
}

// fits returns an error if a tag of the commit doesn't match the version.
func fits(version string, tags []string) error {
	for _, tag := range tags {
		if tag != "v"+version {
			return fmt.Errorf("the commit has the tag %s, and Version in version.go is %q: they must be the same", tag,
				version)
		}
	}
	return nil
}

// build makes the programs for a system. They are static, so that they run in an empty
// image, and have no path of this machine in them.
func build(t packages.System, stage string) error {
	args := []string{"build", "-trimpath", "-ldflags=-s -w", "-o", stage + string(filepath.Separator)}
	for _, p := range programs {
		args = append(args, "./cmd/"+p)
	}
	_, err := output([]string{"CGO_ENABLED=0", "GOOS=" + t.OS, "GOARCH=" + t.Arch, "GOAMD64=v1", "GOARM64=v8.0",
		"GOFLAGS="}, "go", args...)
	return err
}

// furnish puts the files that are shipped with the programs, such as the licence and the completions, into their
// folder.
func (r *release) furnish(t packages.System, stage string) error {
	from := map[string]string{"LICENSE": "LICENSE"}
	for _, ending := range shells {
		from["completions/botnode."+ending] = filepath.Join(r.work, "botnode."+ending)
	}
	if t.OS == "linux" {
		for _, name := range []string{"systemd/botnode.service", "systemd/botnode.env", "systemd/worker.conf"} {
			from[name] = filepath.Join("deploy", name)
		}
	}
	for name, path := range from {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		to := filepath.Join(stage, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, text, 0o600)); err != nil {
			return err
		}
	}
	return nil
}
