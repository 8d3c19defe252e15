package testproc

import (
	"fmt"
	"os"
	"testing"

	"github.com/botnode/botnode/internal/testkit/leak"
)

// Main runs a package's tests with a temporary folder. It passes the folder to use first, and removes it afterwards. It
// returns the tests' exit code, or 1 if they leave goroutines behind.
func Main(m *testing.M, name string, use func(dir string)) int {
	dir, err := os.MkdirTemp("", name)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	use(dir)
	return leak.Check(m.Run())
}
