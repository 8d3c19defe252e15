//go:build unix

package integration

import (
	"archive/zip"
	"bytes"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestBundle has a cluster tell all of itself, with one node down, and looks there for the
// secrets that the nodes were given or have made, and for one that a handler writes to the log.
func TestBundle(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(3))
	c.Program.Bot = testbot.Talk
	const leaked = "canary-of-another-service"
	secrets := map[string][]byte{"the bot's token": []byte(c.Token), "the handler's key": []byte(leaked)}
	secret := func(name, text string) string {
		text = strings.TrimSpace(text)
		secrets[name] = []byte(text[strings.LastIndexByte(text, '.')+1:])
		return text
	}
	c.Env = []string{"TESTBOT_API_KEY=" + leaked}
	secret("the join token", c.Secure("--log-level", "debug"))
	c.Admin = secret("the admin token", c.OK("joe", "admin-token", "create", "ops", "--right", "admin"))
	secret("the client key", c.OK("joe", "client-key", "create", "web"))
	keysOf(t, c, secrets)
	for shard := range 3 { // one of a node that outlives the next step
		c.Say(shard, "!leak")
	}
	wait.For(t, "the handler has failed", func() error {
		for _, id := range []string{"joe", "mike"} {
			if strings.Contains(c.Nodes[id].Proc.Log(), leaked) {
				return nil
			}
		}
		return wait.ErrNotYet
	})
	c.Kill9("robert")

	path := filepath.Join(c.Dir, "bundle.zip")
	c.OK("mike", "debug", "bundle", "--seconds", "1", path)
	files := unzip(t, path)
	for name, text := range files {
		if found := traces(text, secrets); len(found) > 0 {
			t.Errorf("%s has %v", name, found)
		}
	}
	for name, want := range map[string]string{
		"joe/log.txt": `"msg":"serving"`, "joe/goroutines.txt": "goroutine ", "joe/metrics.txt": "botnode_is_leader", "joe/settings.txt": "--log-level=debug",
		"joe/status.json": `"robert"`, "joe/bots.json": `"api"`, "joe/program.txt": "github.com/botnode/botnode", "joe/heap.pprof": "", "mike/cpu.pprof": "",
		"robert/error.txt": "",
	} {
		if text, ok := files[name]; !ok || len(text) == 0 || !bytes.Contains(text, []byte(want)) {
			t.Errorf("%s doesn't have %q: %.300s", name, want, text)
		}
	}
	all := string(files["joe/log.txt"]) + string(files["mike/log.txt"])
	if !strings.Contains(all, "handler_failed") || strings.Contains(all, "example.org") {
		t.Error("the log has to tell of the handler's failure, and not to quote its error")
	}
}

func unzip(t *testing.T, path string) map[string][]byte {
	t.Helper()
	z, err := zip.OpenReader(path)
	must(t, err)
	defer func() { _ = z.Close() }()
	files := make(map[string][]byte)
	for _, f := range z.File {
		r, err := f.Open()
		must(t, err)
		if files[f.Name], err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
	}
	return files
}
