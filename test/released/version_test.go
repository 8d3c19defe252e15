package released

import (
	"regexp"
	"testing"

	"github.com/Masterminds/semver/v3"

	"github.com/botnode/botnode"
)

// TestVersionIsAboveTheLastRelease: no release calls itself as an earlier one does. Packages are named by the version,
// and `botnode setup` tells by it which of two programs is the newer.
func TestVersionIsAboveTheLastRelease(t *testing.T) {
	found := regexp.MustCompile(`(?m)^const Botnode_Version = "(.+)"$`).FindStringSubmatch(list(t, "api.txt"))
	if found == nil {
		t.Fatal("api.txt has no version")
	}
	last, err := semver.StrictNewVersion(found[1])
	must(t, err)
	today, err := semver.StrictNewVersion(botnode.Version)
	must(t, err)
	if !today.GreaterThan(last) {
		t.Errorf("the version is %s, and the last release is %s: raise Version in version.go", today, last)
	}
}
