//go:build unix

package cli_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// TestImportIsAllOrNothing imports a file that takes several requests: first with a fault in its last key.
func TestImportIsAllOrNothing(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		c.run("joe", "kv put k/prefix !", 0)
		count := 2*cli.ImportKeys + 1
		var keys strings.Builder
		for i := range count {
			fmt.Fprintf(&keys, `{"key":"k/%d","value":{"user":1586140739522265089},"ttl":"1h"},`+"\n", i)
		}
		c.run("joe", "kv import "+c.File("bad", "["+keys.String()+`{"key":"k/prefix","val":"?"}]`), errs.ExitUsage,
			fmt.Sprintf(`line %d: key "k/prefix": unknown field "val"`, count+1))
		items, err := c.Client("joe").KVList(t.Context(), "k/")
		if err != nil || len(items) != 1 || c.OK("joe", "kv", "get", "--raw", "k/prefix") != "!" {
			t.Fatalf("after a bad file: %d keys, %v", len(items), err)
		}

		begun := time.Now()
		res := c.CLI("joe", "kv", "import", c.File("good", "["+keys.String()+`{"key":"k/prefix","value":"?"}]`))
		if res.Code != 0 || res.Stdout != fmt.Sprintf("written: %d keys\n", count+1) ||
			strings.Contains(res.Stderr, "older version") {
			t.Fatalf("%+v", res)
		}
		if items, err = c.Client("joe").KVList(t.Context(), "k/"); err != nil || len(items) != count+1 {
			t.Fatalf("%d keys, %v", len(items), err)
		}
		set := time.UnixMilli(items[0].ExpiresMS + 1).Add(-time.Hour)
		if set.Before(begun) || time.Until(set) > time.Millisecond {
			t.Errorf("a ttl of an hour ends an hour after %v", set)
		}
		for _, line := range []string{"get k/7", "get k/7 --json", "list --prefix k/77", "list --prefix k/77 --json"} {
			c.run("joe", "kv "+line, 0, "1586140739522265089")
		}

		// What is printed is imported unchanged, values at the limit too.
		c.OK("joe", "kv", "put", "k/blank", `{ "a": "<" }`)
		c.OK("joe", "kv", "put", "k/\xff", "")
		for i := range 5 {
			c.OK("joe", "kv", "put", fmt.Sprint("k/large", i), strings.Repeat("\x00", fsm.MaxValue))
		}
		before := c.OK("joe", "kv", "list", "--json", "--prefix", "k/")
		c.run("joe", "kv import "+c.File("list", before), 0)
		after := c.OK("joe", "kv", "list", "--json", "--prefix", "k/")
		versions := regexp.MustCompile(`"version".*`)
		if after == before || versions.ReplaceAllString(before, "") != versions.ReplaceAllString(after, "") {
			t.Error("the import of the store's own list has changed more than the versions, or nothing")
		}
	})
}

// TestExportIsImported: an export holds the bot's keys alone, and isn't imported after an editor has saved it as ANSI.
func TestExportIsImported(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		c.run("joe", `kv put name "Zoë"`, 0)
		c.run("joe", "kv put "+fsm.TimelinePrefix+"own {}", 0)
		export := c.OK("joe", "kv", "list", "--json")
		if strings.Contains(export, fsm.TimelinePrefix) || !strings.Contains(export, "Zoë") {
			t.Fatalf("the export: %s", export)
		}
		ansi := c.File("ansi", strings.ReplaceAll(export, "ë", "\xeb"))
		c.run("joe", "kv import "+ansi, errs.ExitUsage, `key "name": the value is not valid UTF-8`)
		c.run("joe", "kv import "+c.File("timeline", `[{"key":"botnode/timeline/other","value":{}}]`), 0,
			"skipped 1 key of the source cluster's timeline")
		c.run("joe", "kv get --raw name", 0, `"Zoë"`)
		c.run("joe", "kv import --keep-bytes "+ansi, 0)
		c.run("joe", "kv get --raw name", 0, "\"Zo\xeb\"")
		if own := c.run("joe", "kv list --json --prefix "+fsm.TimelinePrefix+"o", 0); strings.Count(own, `"key"`) != 1 {
			t.Errorf("the timeline: %s", own)
		}
	})
}

// TestNoFileIsReplacedInSilence: a backup and a bundle need --force, and --out says what it has done.
func TestNoFileIsReplacedInSilence(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		replacesAtSuccess := func(line string, code int, says string) {
			t.Helper()
			path := c.File("file", "old")
			c.run("joe", line+" "+path, code, says)
			if b, err := os.ReadFile(path); err != nil || (string(b) != "old") != (code == 0) {
				t.Errorf("%s: the file has %.20q, %v", line, b, err)
			}
		}
		for _, line := range []string{"snapshot save", "debug bundle --seconds 0"} {
			replacesAtSuccess(line, errs.ExitFailed, "--force")
			replacesAtSuccess(line+" --force", 0, "")
		}
		replacesAtSuccess("config show --out", 0, "replaced the existing")
	})
}

func TestInspectAsJSON(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--cluster-tls")
		file, key := filepath.Join(c.Dir, "state.backup"), filepath.Join(c.Dir, "key")
		saved := c.OK("joe", "backup", "save", file, "--json")
		stat, err := os.Stat(file)
		c.Must(err)
		c.Wants("backup save", 0, 0, saved, fmt.Sprintf("\"size_bytes\": %d\n", stat.Size()), `"node": "joe"`)
		c.run("joe", "tls backup-key --out "+key, 0)
		c.Term("joe")
		c.run("joe", "files get data --backup "+file, errs.ExitUsage, "botnode tls backup-key --out", "--key-file")
		for keyFile, fields := range map[string][]string{
			"":  {`"node": "joe"`, `"state_verified": false`, `"bots": []`},
			key: {`"node": "joe"`, `"state_verified": true`, `"name": "default"`},
		} {
			for _, name := range []string{"backup", "snapshot"} {
				res := c.CLI("joe", name, "inspect", file, "--json", "--key-file", keyFile)
				c.Wants(name+" with key "+keyFile, res.Code, 0, res.Stdout, fields...)
				if !json.Valid([]byte(res.Stdout)) || strings.Contains(res.Stderr, "--key-file") != (keyFile == "") {
					t.Errorf("%s, key %q: %+v", name, keyFile, res)
				}
			}
		}
	})
}
