package released

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// hasVariables is true for the releases that had `botnode env`.
func hasVariables(folder string) bool {
	return hasDeploys(folder) && filepath.Base(folder) != "b21134f0"
}

// holdsVariables checks the variables that write-data has set. It changed some of them after the backup.
func holdsVariables(t *testing.T, n joe, all bool) {
	t.Helper()
	const odd = "ODD=a \"b\" = $c\nü"
	if all {
		n.hasVariables(t, 3, "ADDED=after", "CHANGED=after", "EMPTY=", odd)
	} else {
		n.hasVariables(t, 1, "CHANGED=before", "EMPTY=", odd, "REMOVED=before")
	}
}

// hasVariables asserts the number of changes and all variables, which the deployer has set just before the data's end.
func (n joe) hasVariables(t *testing.T, changes uint64, want ...string) {
	t.Helper()
	var env fsm.Env
	n.View(func(s *fsm.State) { env = s.Bot("default").Env })
	if got := env.Pairs(); !slices.Equal(got, want) || env.Rev != changes {
		t.Errorf("the variables are %q after %d changes, want %q after %d", got, env.Rev, want, changes)
	}
	for _, v := range env.List() {
		if age := time.Since(time.UnixMilli(v.At)); v.By != "deployer" || age < 0 || age > time.Hour {
			t.Errorf("%s was set by %q, %s ago", v.Name, v.By, age)
		}
	}
}
