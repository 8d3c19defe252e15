package setup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/workerfiles/compiled"
)

const (
	module = "github.com/botnode/botnode"
	// maxBinary bounds what is read as a binary, in bytes.
	maxBinary = 512 << 20
)

// binarySource says where a botnode for Linux and one processor is. At most one of its places is set.
type binarySource struct {
	build
	arch string

	file     string
	isOwn    bool   // file is this program
	archive  string // of a release
	checkout string
	member   *machine
	// fallback is this program, if only its need for this computer's C library speaks against it.
	fallback string
}

func (s *binarySource) exists() bool {
	return cmp.Or(s.file, s.archive, s.checkout) != "" || s.member != nil
}

func (s *binarySource) describe() string {
	what := "botnode " + s.Version + " for linux/" + s.arch
	switch {
	case s.checkout != "":
		return "build " + what + " in " + s.checkout
	case s.member != nil:
		return "take " + what + " from " + s.member.host.String()
	}
	return "take " + what + " from " + cmp.Or(s.file, s.archive)
}

// binaries finds and reads the binaries for the hosts.
type binaries struct {
	given string // the value of --binary, or ""
	self  string // this program
	read  map[binarySource][]byte
}

func newBinaries(given string) (*binaries, error) {
	if _, err := os.Stat(given); given != "" && err != nil {
		return nil, badRequest("name a folder with a release's files, a binary, or a checkout", "--binary: %v", err)
	}
	self, _ := os.Executable() // if it is unknown, the other places are left
	return &binaries{given: given, self: self, read: map[binarySource][]byte{}}, nil
}

// ownBuild describes this program.
func ownBuild(version string) build {
	own, _ := debug.ReadBuildInfo()
	committed, _ := time.Parse(time.RFC3339, setting(own, "vcs.time")) // zero if Go has recorded no commit
	return build{Version: version, Committed: committed, rules: fsm.KnownRules}
}

// setting returns a setting of a build, or "". info may be nil.
func setting(info *debug.BuildInfo, key string) string {
	if info == nil {
		return ""
	}
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

// withoutCommit returns the part of a version by which a release's files are named.
func withoutCommit(version string) string {
	number, _, _ := strings.Cut(version, "+")
	return number
}

// archiveName returns the name of a release's archive.
func archiveName(version, arch string) string {
	return "botnode_" + withoutCommit(version) + "_linux_" + arch + ".tar.gz"
}

// npmPackageName returns the name of the release's file for npm that has the same binary.
func npmPackageName(version, arch string) string {
	return "botnode-linux-" + strings.Replace(arch, "amd64", "x64", 1) + "-" + withoutCommit(version) + ".tgz"
}

// find looks for this program's version for a processor: at --binary; else it is this program itself, if static.
// Without --binary it may also be beside this program, or be built from the source that this program was built from.
func (b *binaries) find(arch, version string) binarySource {
	s := binarySource{build: ownBuild(version), arch: arch}
	self := b.self
	_, source, _, _ := runtime.Caller(0)
	places := []string{filepath.Dir(self), filepath.Dir(filepath.Dir(self)), filepath.Join(source, "../../..")}
	runsThere := runtime.GOOS == "linux" && runtime.GOARCH == arch
	// A program from `go install` isn't static: it needs the C library of its computer, or a newer one.
	target, isCompiled := compiled.TargetOf(self)
	runsOnAnyLinux := runsThere && isCompiled && target.Loader == ""
	switch {
	case b.given != "":
		places = []string{b.given}
	case runsOnAnyLinux:
		places = nil
	case runsThere:
		s.fallback = self
	}
	for _, place := range places {
		if s.findAt(place); s.exists() {
			break
		}
	}
	if !s.exists() && (runsOnAnyLinux || s.fallback != "") {
		s.file = self
		s.isOwn = true
	}
	return s
}

// getBinary is the step that gets a binary. If no static one can be had, the hosts may well run this program, and the
// install finds out whether they do.
func (r *run) getBinary(ctx context.Context, s step) error {
	_, err := r.binaries.get(ctx, s.binary)
	if err != nil && s.binary.fallback != "" && ctx.Err() == nil {
		r.printf("note: %v\n", err)
		r.printf("the hosts get this program instead, which needs a C library as new as this computer's\n")
		r.binaries.read[*s.binary], err = os.ReadFile(s.binary.fallback)
	}
	return err
}

// findAt takes a place if it has the binary.
func (s *binarySource) findAt(place string) {
	name := archiveName(s.Version, s.arch)
	npmName := npmPackageName(s.Version, s.arch)
	goMod, _ := os.ReadFile(filepath.Join(place, "go.mod")) //nolint:gosec // the user has named the place
	_, noGo := exec.LookPath("go")
	isCheckout := strings.HasPrefix(string(goMod), "module "+module+"\n")
	switch {
	case isFile(place) && strings.HasSuffix(place, "gz"):
		s.archive = place
	case isFile(place):
		s.file = place
	case isFile(filepath.Join(place, name)):
		s.archive = filepath.Join(place, name)
	case isFile(filepath.Join(place, npmName)):
		s.archive = filepath.Join(place, npmName)
	case isCheckout && noGo == nil:
		s.checkout = place
	}
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// get returns a binary, and keeps it for the next host.
func (b *binaries) get(ctx context.Context, s *binarySource) (binary []byte, err error) {
	if b.read[*s] != nil {
		return b.read[*s], nil
	}
	switch {
	case s.member != nil:
		binary, err = readFromMember(ctx, s.member)
	case s.checkout != "":
		binary, err = buildIn(ctx, s.checkout, s.arch)
	case s.archive != "":
		binary, err = readArchive(s.archive)
	default:
		binary, err = os.ReadFile(s.file)
	}
	if err == nil && !s.isOwn {
		err = s.check(binary)
	}
	if err != nil {
		return nil, fmt.Errorf("can't %s: %w", s.describe(), err)
	}
	b.read[*s] = binary
	return binary, nil
}

// check refuses a binary that is for another system, or that was built from another commit than this program.
func (s *binarySource) check(binary []byte) error {
	info, err := buildinfo.Read(bytes.NewReader(binary))
	if err != nil || info.Main.Path != module {
		return errors.New("that isn't a binary of botnode")
	}
	if system := setting(info, "GOOS") + "/" + setting(info, "GOARCH"); system != "linux/"+s.arch {
		return fmt.Errorf("that binary is for %s", system)
	}
	own, _ := debug.ReadBuildInfo()
	ownCommit := setting(own, "vcs.revision")
	commit := setting(info, "vcs.revision")
	if s.member == nil && ownCommit != "" && commit != "" && commit != ownCommit {
		return fmt.Errorf("that binary is of commit %.12s, and this botnode of %.12s; use one version for both",
			commit, ownCommit)
	}
	// The host would tell another version than setup has recorded for it.
	isEditedSince := ownCommit != "" && commit != "" && setting(own, "vcs.modified") != setting(info, "vcs.modified")
	if s.checkout != "" && isEditedSince {
		return errors.New("that checkout has changed since this botnode was built; install botnode from it again")
	}
	return nil
}

func readFromMember(ctx context.Context, m *machine) ([]byte, error) {
	var binary bytes.Buffer
	err := ssh.Run(ctx, m.host, ssh.Script{Text: "cat " + m.instance.Binary(), Stdout: &binary})
	return binary.Bytes(), err
}

// buildIn builds as `make release` does.
func buildIn(ctx context.Context, checkout, arch string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "botnode-setup-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it is in the temporary folder anyway
	file := filepath.Join(dir, "botnode")
	args := []string{"build", "-trimpath", "-ldflags=-s -w", "-o", file, "./cmd/botnode"}
	// The version of a downloaded module gets only into a program that is installed by that version.
	if own, ok := debug.ReadBuildInfo(); ok && runtime.GOOS+runtime.GOARCH == "linux"+arch {
		if version := "@" + own.Main.Version; strings.HasSuffix(checkout, version) {
			args = []string{"install", "-trimpath", "-ldflags=-s -w", module + "/cmd/botnode" + version}
		}
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = checkout
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch, "GOBIN="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go build: %w\n%s", err, bytes.TrimSpace(out))
	}
	return os.ReadFile(file) //nolint:gosec // a folder of our own
}

// readArchive takes the binary out of a release's archive. If the release's checksums are beside it, they have to fit.
func readArchive(file string) ([]byte, error) {
	archive, err := os.ReadFile(file) //nolint:gosec // the user has named it
	if err != nil {
		return nil, err
	}
	sums, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "SHA256SUMS")) //nolint:gosec // it may be missing
	name := filepath.Base(file)
	line := fmt.Sprintf("%x  %s", sha256.Sum256(archive), name)
	if bytes.Contains(sums, []byte(name)) && !bytes.Contains(sums, []byte(line)) {
		return nil, errors.New("it doesn't have the checksum that SHA256SUMS gives; download it again")
	}
	zipped, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	for files := tar.NewReader(zipped); ; {
		h, err := files.Next()
		if err != nil {
			return nil, fmt.Errorf("it has no file botnode: %w", err)
		}
		if path.Base(h.Name) == "botnode" && h.Typeflag == tar.TypeReg {
			return io.ReadAll(io.LimitReader(files, maxBinary))
		}
	}
}
