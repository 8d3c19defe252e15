package setup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file builds a bot of the Go framework, and brings its binaries to the hosts.

// goBuild is one version of a bot in Go.
type goBuild struct {
	// Name is the commit, if Go has recorded one, and the beginning of a binary's sum.
	Name string `json:"name"`
	// Sums are the SHA-256 sums of its binaries, by Go's name of the processor.
	Sums map[string]string `json:"sums"`
}

// isSameCode reports whether two builds have the same binary for some processor.
func (b goBuild) isSameCode(other goBuild) bool {
	for arch, sum := range b.Sums {
		if other.Sums[arch] == sum {
			return true
		}
	}
	return false
}

func buildPath(in instance.Instance, sum string) string {
	return in.BuildsDir() + "/" + sum + "/botnode"
}

func sumOf(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// goBuilds are the binaries that a run has built or fetched.
type goBuilds struct {
	ofFolder goBuild
	bySum    map[string][]byte
}

func (b *goBuilds) keep(binary []byte) (sum string) {
	if b.bySum == nil {
		b.bySum = map[string][]byte{}
	}
	sum = sumOf(binary)
	b.bySum[sum] = binary
	return sum
}

// buildFolder builds the bot for the processors of some hosts. A second call builds only for further processors.
func (r *run) buildFolder(ctx context.Context, hosts []*machine) (goBuild, error) {
	built := &r.builds.ofFolder
	if built.Sums == nil {
		built.Sums = map[string]string{}
	}
	for _, m := range hosts {
		arch := m.arch()
		if arch == "" || built.Sums[arch] != "" {
			continue
		}
		r.printf("building the bot for linux/%s\n", arch)
		binary, err := buildGoBot(ctx, r.Dir, arch)
		if err != nil {
			return goBuild{}, err
		}
		built.Sums[arch] = r.builds.keep(binary)
	}
	if archs := slices.Sorted(maps.Keys(built.Sums)); len(archs) > 0 {
		built.Name = buildName(r.builds.bySum[built.Sums[archs[0]]])
	}
	return *built, nil
}

func buildName(binary []byte) string {
	info, _ := buildinfo.Read(bytes.NewReader(binary)) // buildGoBot has checked it
	if commit := setting(info, "vcs.revision"); commit != "" {
		return fmt.Sprintf("%.7s-%.6s", commit, sumOf(binary))
	}
	return fmt.Sprintf("devel-%.6s", sumOf(binary))
}

var buildWithCommit = regexp.MustCompile(`^([0-9a-f]{7})-[0-9a-f]{6}$`)

// commitOfBuild returns the commit in a name that buildName has made, or "".
func commitOfBuild(name string) string {
	if found := buildWithCommit.FindStringSubmatch(name); found != nil {
		return found[1]
	}
	return ""
}

// buildGoBot builds the package in dir. The user's own CGO_ENABLED and GOFLAGS apply.
func buildGoBot(ctx context.Context, dir, arch string) ([]byte, error) {
	if _, err := exec.LookPath("go"); err != nil {
		return nil, errs.WithHint(fmt.Errorf("%w: this computer has no Go", ErrBuild), "install it: https://go.dev/dl")
	}
	out, err := os.MkdirTemp("", "botnode-build-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(out) }() // it is in the temporary folder anyway
	file := filepath.Join(out, "bot")
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", file, ".")
	cmd.Dir = dir
	cmd.Env = slices.Concat([]string{"CGO_ENABLED=0"}, os.Environ(), []string{"GOOS=linux", "GOARCH=" + arch})
	if !strings.Contains(os.Getenv("GOFLAGS"), "-ldflags") {
		cmd.Args = slices.Insert(cmd.Args, 2, "-ldflags=-s -w") // less to send; stacks keep their names
	}
	if said, err := cmd.CombinedOutput(); err != nil {
		err = fmt.Errorf("%w: go build: %w\n%s", ErrBuild, err, bytes.TrimSpace(said))
		return nil, errs.WithHint(err, hintOfFailedBuild(ctx, dir, cmd.Env))
	}
	if _, err := buildinfo.ReadFile(file); err != nil {
		return nil, errs.WithHint(fmt.Errorf("%w: %s isn't a package main", ErrBuild, dir), hintMainPackage)
	}
	return os.ReadFile(file) //nolint:gosec // a folder of our own
}

// sendBuild gives a host the binary of a record, unless it has that. The binary is from this run's build, or else from
// another host.
func (r *run) sendBuild(ctx context.Context, to *machine, c *record) error {
	sum := c.Go.sum()
	if slices.Contains(to.builds, sum) {
		return nil
	}
	for _, from := range r.found.machines {
		if r.builds.bySum[sum] == nil && slices.Contains(from.builds, sum) {
			var binary bytes.Buffer
			path := buildPath(from.instance, sum)
			read := ssh.Script{Text: `cat -- "$1"`, Args: []string{path}, Root: true, Stdout: &binary}
			if err := ssh.Run(ctx, from.host, read); err != nil {
				return err
			}
			r.builds.keep(binary.Bytes())
		}
	}
	if r.builds.bySum[sum] == nil {
		return errs.WithHint(fmt.Errorf("%w: no host has %s for %s", errs.ErrRefused, c.versionText(), to.host),
			"check out that code, and run `botnode deploy`")
	}
	archive, err := archiveOf(map[string][]byte{"botnode": r.builds.bySum[sum]})
	if err != nil {
		return err
	}
	r.printf("sending %s to %s\n", c.versionText(), to.host)
	err = ssh.Run(ctx, to.host, ssh.Script{
		Text: to.script("owner", "sendbuild"), Args: []string{c.Bot, sum}, Root: true, Stdin: archive,
	})
	if err == nil {
		to.builds = append(to.builds, sum)
	}
	return err
}
