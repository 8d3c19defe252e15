package setting_test

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/setting"
)

// `make check` runs only this package's tests if only a row has changed. So they also look at what follows from it.

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRowsAreComplete(t *testing.T) {
	keyForm := regexp.MustCompile(`^[a-z]+(_[a-z0-9]+)*$`)
	seen := map[string]bool{"app": true, setting.SettingsField: true}
	for _, row := range setting.Rows {
		if !keyForm.MatchString(row.Key) || seen[row.Key] {
			t.Errorf("the key %q is taken, or isn't like worker_reruns", row.Key)
		}
		seen[row.Key] = true
		if row.Type.Parse == nil || row.Effect == "" || row.Description == "" && row.Scope != setting.OverridesFlag {
			t.Fatalf("%s needs a Type, an Effect and a Description", row.Key)
		}
		for _, text := range append([]string{row.Default}, row.Type.Limits...) {
			if value, err := row.Type.Parse(text); err != nil {
				t.Errorf("%s: %v", row.Key, err)
			} else if string(value) != text {
				t.Errorf("%s: write %q as %q", row.Key, text, value)
			}
		}
	}
}

// newestReleasedRules reads the table of versions, in which only a released one has a commit.
func newestReleasedRules(t *testing.T) uint64 {
	row := regexp.MustCompile(`(?m)^\| [\d.]+[^|]*\| [0-9a-f]{7,} \| (\d+) \|`).
		FindStringSubmatch(readFile(t, "docs/upgrade.md"))
	if row == nil {
		t.Fatal("docs/upgrade.md lists no release")
	}
	rules, err := strconv.ParseUint(row[1], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

// TestNewRowsHaveNewRules: under released rules, a released node would drop the setting that a newer node stores.
func TestNewRowsHaveNewRules(t *testing.T) {
	releasedNames := strings.Split(readFile(t, "test/released/testdata/operators.txt"), "\n")
	releasedRules := newestReleasedRules(t)
	for _, row := range setting.Rows {
		if row.StoredIn() == "" || slices.Contains(releasedNames, "A bot's section in the file: "+row.Key) {
			continue
		}
		if row.Rules <= releasedRules || row.Rules > fsm.KnownRules {
			t.Errorf("%s is new, so its Rules must be above the released %d, and at most fsm.KnownRules, %d",
				row.Key, releasedRules, fsm.KnownRules)
		}
		if row.Field != "" || len(row.Type.Limits) == 0 {
			t.Errorf("%s is new, so it must have no Field, and a Type that checks its values", row.Key)
		}
	}
}

func TestReferenceHasEveryRow(t *testing.T) {
	reference := readFile(t, "docs/reference.md")
	for _, row := range setting.Rows {
		rules := strings.TrimPrefix(strconv.FormatUint(row.Rules, 10), "0")
		line := regexp.MustCompile("(?m)^\\| `" + row.Key + "` \\|.*" + regexp.QuoteMeta(row.Effect+" | "+rules+" |"))
		if !line.MatchString(reference) {
			t.Errorf("docs/reference.md differs from the row of %s: run `go test ./cli -run Reference -update`. "+
				"A released row must keep its Rules", row.Key)
		}
	}
}

// TestManualAgreesWithTheRows checks the table of configuration.md that links each key of a worker to its page.
func TestManualAgreesWithTheRows(t *testing.T) {
	effects := map[string]string{
		setting.Immediately:    "immediately",
		setting.WithoutRestart: "immediately",
		setting.AtNextStart:    "at the next start",
	}
	lines := regexp.MustCompile("(?m)^\\| \\[?`(worker_\\w+)`[^|]*\\| ([^|]+) \\| ([^|]+) \\|$").
		FindAllStringSubmatch(readFile(t, "docs/configuration.md"), -1)
	if len(lines) == 0 {
		t.Fatal("docs/configuration.md has no such table")
	}
	for _, line := range lines {
		row, found := setting.Find(line[1])
		if !found {
			t.Fatalf("there is no setting %s", line[1])
		}
		if value, _ := row.Type.Parse(line[2]); string(value) != row.Default || line[3] != effects[row.Effect] {
			t.Errorf("docs/configuration.md says %s, but the row has %s and %q", line[0], row.Default, row.Effect)
		}
	}
}

// TestManualExplainsEachKeyOfAWorker: a key that only the reference lists is one that nobody finds.
func TestManualExplainsEachKeyOfAWorker(t *testing.T) {
	var manual strings.Builder
	for _, page := range []string{"configuration.md", "day-to-day.md", "large-bots.md", "overlap.md"} {
		manual.WriteString(readFile(t, "docs/"+page))
	}
	for _, row := range setting.Rows {
		if strings.HasPrefix(row.Key, "worker_") && !strings.Contains(manual.String(), row.Key) {
			t.Errorf("add %s to the table of docs/configuration.md", row.Key)
		}
	}
}
