package testproc

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// Build puts the program of a package into a folder that exists, and returns its path. root is the module's folder,
// and flags are those of go build. It copies what `go run` would run: only that command keeps linked programs in the
// build cache, and it leaves out what only debuggers read.
func Build(ctx context.Context, root, pkg, dir string, flags ...string) (string, error) {
	path := filepath.Join(dir, filepath.Base(pkg))
	args := append([]string{"run", "-exec", "cp -f"}, flags...)
	cmd := exec.CommandContext(ctx, "go", append(args, pkg, path)...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("testproc: building %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}
