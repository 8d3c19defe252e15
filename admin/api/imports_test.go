package api

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestImportsAreLight keeps Raft, the replicated state, Prometheus, zap and disgo out of a program that only calls
// the API. It lists what is allowed beside the standard library, so that no new heavy package slips through either.
func TestImportsAreLight(t *testing.T) {
	allowed := []string{
		"admin/api", "admin/internal/wire", "discord", "internal/operator/access", "internal/operator/errs",
	}
	const format = "{{if not .Standard}}{{.ImportPath}}{{end}}"
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", format, ".").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list: %q, %v", out, err)
	}
	for path := range strings.FieldsSeq(string(out)) {
		if !slices.Contains(allowed, strings.TrimPrefix(path, "github.com/botnode/botnode/")) {
			t.Errorf("the client depends on %s", path)
		}
	}
}
