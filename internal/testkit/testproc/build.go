package testproc

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// BinaryVariable is the environment variable with the absolute path of a stock binary that a test's nodes are to run,
// in place of the test's own. `make bench` sets it, to measure two versions with the same test.
const BinaryVariable = "BOTNODE_TEST_BINARY"

// Build puts the program of a package into a folder, and returns its path. root is the module's folder, and flags are
// flags of go build. Build copies the binary that `go run` would run, for two reasons: only `go run` keeps linked
// programs in the build cache, and it leaves out the debug information.
func Build(ctx context.Context, root, pkg, dir string, flags ...string) (string, error) {
	path := filepath.Join(dir, filepath.Base(pkg))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	args := append([]string{"run", "-exec", "cp -f"}, flags...)
	cmd := exec.CommandContext(ctx, "go", append(args, pkg, path)...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("testproc: building %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}
