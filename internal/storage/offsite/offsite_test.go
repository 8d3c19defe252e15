package offsite

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/storage/backupfile"
)

func TestParseTarget(t *testing.T) {
	for text, want := range map[string]string{
		"https://s3.example.org/bucket":               "https://s3.example.org/bucket",
		"https://s3.example.org:9000/bucket/a/b/":     "https://s3.example.org:9000/bucket/a/b",
		"http://127.0.0.1:9000/bucket":                "http://127.0.0.1:9000/bucket",
		"http://s3.example.org/bucket":                "use https",
		"https://s3.example.org":                      "expected https://HOST",
		"s3://bucket/prefix":                          "expected https://HOST",
		"https://key:canary@s3.example.org/bucket":    "set credentials in",
		"https://s3.example.org/bucket?secret=canary": "set credentials in",
		"https://key:canary@s3.example.org:x/bucket":  "invalid URL:",
	} {
		target, err := ParseTarget(text)
		got := target.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "canary") {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestNewest(t *testing.T) {
	got := backupfile.NamesOf("a").NewestFirst([]string{
		"botnode-a-9-20260102T030405Z.backup", "botnode-a-10-20260101T030405Z.backup", "botnode-b-99-20260101T030405Z.backup", "notes.txt",
		".botnode-a-joe-123.tmp", "botnode-a-99999999999999999999999-20260101T030405Z.backup",
	})
	if len(got) != 2 || got[0].Index != 10 || got[1].Index != 9 {
		t.Errorf("%v", got)
	}
}
