package scaffold

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
)

// run runs `botnode new`.
func run(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out strings.Builder
	cmd := Command("0.2.0")
	cmd.SetArgs(append([]string{}, args...))
	cmd.SetOut(&out)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func TestNewBotPassesItsTest(t *testing.T) {
	// Modules of other systems aren't there before this, in a fresh clone.
	if out, err := exec.CommandContext(t.Context(), "go", "mod", "download").CombinedOutput(); err != nil {
		t.Fatalf("go mod download: %v\n%s", err, out)
	}
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "off")
	dir := filepath.Join(t.TempDir(), "my-bot")
	if out, err := run(t, dir); err != nil || !strings.Contains(out, "go run . dev") {
		t.Fatalf("new: %v\n%s", err, out)
	}
	const want = ".dockerignore .gitignore Dockerfile go.mod go.sum main.go main_test.go"
	if got := list(t, dir); got != want {
		t.Errorf("it wrote %s, want %s", got, want)
	}
	for _, name := range []string{"main.go", "main_test.go"} {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		if formatted, err := format.Source(text); err != nil || string(formatted) != string(text) {
			t.Errorf("%s isn't formatted: %v", name, err)
		}
	}
	// The Dockerfile's first step, which also needs the modules of other systems.
	vendor := exec.CommandContext(t.Context(), "go", "mod", "vendor", "-o", t.TempDir())
	vendor.Dir = dir
	if out, err := vendor.CombinedOutput(); err != nil {
		t.Errorf("go mod vendor: %v\n%s", err, out)
	}
	test := exec.CommandContext(t.Context(), "go", "test", "-mod=readonly", "-vet=off", "-count=1", "-v")
	test.Dir = dir
	if out, err := test.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: TestGreetings") {
		t.Errorf("go test: %v\n%s", err, out)
	}
}

func TestMistakesWriteNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("taken", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args []string
		want string
	}{
		{nil, "expected one directory"},
		{[]string{"a", "b"}, "expected one directory"},
		{[]string{""}, "invalid name"},
		{[]string{".."}, "invalid name"},
		{[]string{"My Bot"}, `invalid name "My Bot"`},
		{[]string{"bot\nreplace"}, "invalid name"},
		{[]string{"9lives"}, "invalid name"},
		{[]string{strings.Repeat("a", 64)}, "up to 63"},
		{[]string{"log"}, "try logbot"},
		{[]string{"taken"}, `"taken" already exists`},
		{[]string{"file"}, `"file" already exists`},
		{[]string{filepath.Join("missing", "bot")}, `"missing" doesn't exist`},
		{[]string{"bot", "--clone", "taken"}, "has no go.mod for"},
	} {
		_, err := run(t, tt.args...)
		if err == nil || !strings.Contains(err.Error(), tt.want) || errs.ExitCode(err) != errs.ExitUsage {
			t.Errorf("new %q: %v, want %q and the exit code of a mistake", tt.args, err, tt.want)
		}
	}
	if got := list(t, ".") + list(t, "taken"); got != "file taken" {
		t.Errorf("the directory has %s", got)
	}
}

func TestMissingModuleLeavesNothing(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	parent := t.TempDir()
	err := create(t.Context(), filepath.Join(parent, "bot"), source{Version: "v0.0.1"})
	if err == nil || !strings.Contains(errs.Hint(err), "--clone") || list(t, parent) != "" {
		t.Errorf("create: %v; the directory has %q", err, list(t, parent))
	}
}

func list(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return strings.Join(names, " ")
}
