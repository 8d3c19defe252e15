package start

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/transport"
)

func limits() [][3]string {
	files := [][3]string{
		{"a configuration file", fmt.Sprintf("%d MiB", input.MaxFile>>20), ""},
		{"a token file", fmt.Sprintf("%d bytes", input.MaxTokenFile), ""},
		{"what the handlers of an event write to the store", fmt.Sprintf("%d MiB, compressed", transport.MaxMessage>>20), ""},
	}
	bundle := [][3]string{
		{"a node's log in a bundle", fmt.Sprintf("the last %d MiB", MaxLogTail>>20), ""},
		{"another node's part of a bundle (replaced by an error if it exceeds this)", fmt.Sprintf(
			"about %d MiB, compressed, within %.0f s after the profile", transport.MaxMessage*3/4>>20,
			report.BundleTimeout.Seconds()), ""},
	}
	return slices.Concat(files, admin.Limits(), bundle, proxy.Limits())
}

// TestLimitsSayWhatIsSaid: the words in the table of limits are those of a refusal.
func TestLimitsSayWhatIsSaid(t *testing.T) {
	var code strings.Builder
	for _, dir := range []string{
		"admin", "fsm", "node", "proxy", "proxy/api",
		"internal/input/kvjson", "internal/operator/errs", "internal/workerfiles/filetar",
	} {
		files, err := filepath.Glob(filepath.Join("..", dir, "*.go"))
		must(t, err)
		for _, path := range files {
			if name := filepath.Base(path); strings.HasSuffix(name, "_test.go") || name == "limits.go" {
				continue
			}
			text, err := os.ReadFile(path)
			must(t, err)
			code.Write(text)
		}
	}
	for _, l := range limits() {
		if !strings.Contains(code.String(), l[2]) {
			t.Errorf("%s: nothing says %q", l[0], l[2])
		}
	}
}
