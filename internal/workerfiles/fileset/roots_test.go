package fileset

import (
	"strings"
	"testing"
)

func TestRoots(t *testing.T) {
	got := Roots(strings.Fields("data/a/b x.db-wal data.json data x.db-wal.old"), strings.Fields("x.db data y-wal"))
	if strings.Join(got, " ") != "data data.json x.db x.db-wal.old y-wal" {
		t.Error(got)
	}
}

func TestPatternErrorSaysWhatToType(t *testing.T) {
	for pattern, want := range map[string]string{
		"data/*.json": "`--files data`", "a/b/*/c.json": "`--files a/b`", "*.db": "name each file",
	} {
		if err := PatternError("--files", pattern); !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
