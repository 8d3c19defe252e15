package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
)

// startReady starts a simulated Discord and a cluster of one node, whose bot is ready.
func startReady(t *testing.T, dir string, args ...string) (*sim.Server, *startedNode) {
	t.Helper()
	discord := sim.New(sim.Options{Latency: -1, Token: secret})
	if err := discord.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(discord.Close)
	joe := startNode(t, discord.APIURL(), "joe", dir, append(args, "--bootstrap")...)
	joe.must("wait", "--for", "ready")
	return discord, joe
}

func (p *startedNode) terminate() {
	p.t.Helper()
	p.signals <- syscall.SIGTERM
	if code := p.exitCode(); code != 0 {
		p.t.Errorf("exit code %d: %s", code, p.log)
	}
}

// TestImportIsAllOrNothing imports a file that takes several requests: first with a fault in its last key.
func TestImportIsAllOrNothing(t *testing.T) {
	t.Parallel()
	_, joe := startReady(t, t.TempDir())
	defer joe.terminate()
	joe.must("kv", "put", "k/prefix", "!")
	const count = 2*importKeys + 1
	var keys strings.Builder
	for i := range count {
		fmt.Fprintf(&keys, `{"key":"k/%d","value":{"user":1586140739522265089},"ttl":"1h"},`+"\n", i)
	}
	code, out, errOut := run(t, "["+keys.String()+`{"key":"k/prefix","val":"?"}]`, "kv", "import", "-",
		"--http", joe.http)
	if want := fmt.Sprintf(`line %d: key "k/prefix": unknown field "val"`, count+1); code != 2 ||
		!strings.Contains(errOut, want) {
		t.Errorf("%d %s%s", code, out, errOut)
	}
	client := &api.Client{BaseURL: joe.http}
	if items, err := client.KVList(t.Context(), "k/"); err != nil || len(items) != 1 || valueText(items[0]) != "!" {
		t.Fatalf("after a bad file: %d keys, %v", len(items), err)
	}

	begun := time.Now()
	code, out, errOut = run(t, "["+keys.String()+`{"key":"k/prefix","value":"?"}]`, "kv", "import", "-",
		"--http", joe.http)
	if code != 0 || out != fmt.Sprintf("written: %d keys\n", count+1) || strings.Contains(errOut, "older version") {
		t.Fatalf("%d %s%s", code, out, errOut)
	}
	items, err := client.KVList(t.Context(), "k/")
	if err != nil || len(items) != count+1 {
		t.Fatalf("%d keys, %v", len(items), err)
	}
	if set := time.UnixMilli(items[0].ExpiresMS + 1).Add(-time.Hour); set.Before(begun) ||
		time.Until(set) > time.Millisecond {
		t.Errorf("a ttl of an hour ends an hour after %v", set)
	}
	for _, command := range []string{"get k/7", "get k/7 --json", "list --prefix k/77", "list --prefix k/77 --json"} {
		if out := joe.must(strings.Fields("kv " + command)...); !strings.Contains(out, "1586140739522265089") {
			t.Errorf("kv %s: %s", command, out)
		}
	}

	// What is printed is imported unchanged, values at the limit too.
	joe.must("kv", "put", "k/blank", `{ "a": "<" }`)
	joe.must("kv", "put", "k/\xff", "")
	for i := range 5 {
		joe.must("kv", "put", fmt.Sprint("k/large", i), strings.Repeat("\x00", fsm.MaxValue))
	}
	before, file := joe.must("kv", "list", "--json", "--prefix", "k/"), filepath.Join(t.TempDir(), "kv.json")
	if err := os.WriteFile(file, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	joe.must("kv", "import", file)
	withoutVersions := func(list string) []string {
		return slices.DeleteFunc(strings.Split(list, "\n"), func(line string) bool {
			return strings.Contains(line, `"version"`)
		})
	}
	after := joe.must("kv", "list", "--json", "--prefix", "k/")
	if after == before || !slices.Equal(withoutVersions(before), withoutVersions(after)) {
		t.Error("the import of the store's own list has changed more than the versions, or nothing")
	}
}

// TestExportIsImported: an export holds the bot's keys alone, and isn't imported after an editor has saved it as ANSI.
func TestExportIsImported(t *testing.T) {
	t.Parallel()
	_, joe := startReady(t, t.TempDir())
	defer joe.terminate()
	joe.must("kv", "put", "name", `"Zoë"`)
	joe.must("kv", "put", fsm.TimelinePrefix+"own", "{}")
	export := joe.must("kv", "list", "--json")
	if strings.Contains(export, fsm.TimelinePrefix) || !strings.Contains(export, "Zoë") {
		t.Fatalf("the export: %s", export)
	}
	for _, c := range []struct {
		file, flag string
		code       int
		says, name string
	}{
		{strings.ReplaceAll(export, "ë", "\xeb"), "", 2, `key "name": the value is not valid UTF-8`, `"Zoë"`},
		{`[{"key":"botnode/timeline/other","value":{}}]`, "", 0, "skipped 1 key of the source cluster's timeline", `"Zoë"`},
		{strings.ReplaceAll(export, "ë", "\xeb"), "--keep-bytes", 0, "", "\"Zo\xeb\""},
	} {
		code, _, errOut := run(t, c.file, strings.Fields("kv import - --http "+joe.http+" "+c.flag)...)
		name := joe.must("kv", "get", "--raw", "name")
		if code != c.code || !strings.Contains(errOut, c.says) || name != c.name {
			t.Errorf("%q %s: exit code %d, %q; the name is %q", c.file, c.flag, code, errOut, name)
		}
	}
	if own := joe.must("kv", "list", "--json", "--prefix", fsm.TimelinePrefix+"o"); strings.Count(own, `"key"`) != 1 {
		t.Errorf("the timeline: %s", own)
	}
}

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := newProgress(&out)
		for tenths := 1; tenths <= 40; tenths++ {
			time.Sleep(100 * time.Millisecond)
			p.printf("%d ", tenths)
		}
		if out.String() != "10 23 39 " {
			t.Errorf("lines after %stenths of a second", out.String())
		}
	})
}

func TestResumeFileWithUnknownField(t *testing.T) {
	code, _, errOut := run(t, `{"schema":1,"bot":"default","sequence":7}`, "shard", "connect", "0", "--resume", "-",
		"--http", "http://127.0.0.1:0")
	if code != 2 || !strings.Contains(errOut, `unknown field "sequence"`) {
		t.Errorf("%d %s", code, errOut)
	}
}
