package testproc

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// Build builds a package of the module into a folder and returns the program's
// path. root is the module's folder, flags are those of go build. What only debuggers
// read is left out, which links a program in two thirds of the time.
func Build(ctx context.Context, root, pkg, dir string, flags ...string) (string, error) {
	path := filepath.Join(dir, filepath.Base(pkg))
	args := append([]string{"build", "-ldflags=-w", "-o", path}, flags...)
	cmd := exec.CommandContext(ctx, "go", append(args, pkg)...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("testproc: go build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}
