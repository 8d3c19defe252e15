//go:build unix

package integration

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/test/datadir"
	"github.com/botnode/botnode/trust"
)

// forms are the ways in which a secret might be written down.
func forms(secret []byte) map[string][]byte {
	return map[string][]byte{
		"as it is":              secret,
		"in hex":                []byte(hex.EncodeToString(secret)),
		"in base64":             bytes.TrimRight([]byte(base64.StdEncoding.EncodeToString(secret)), "="),
		"in URL-safe base64":    []byte(base64.RawURLEncoding.EncodeToString(secret)),
		"in a list of integers": []byte(strings.Trim(strings.ReplaceAll(fmt.Sprintf("%d", secret), " ", ","), "[]")),
	}
}

// traces returns the names of the secrets that a text holds, and how.
func traces(text []byte, secrets map[string][]byte) (found []string) {
	for name, secret := range secrets {
		for form, b := range forms(secret) {
			if bytes.Contains(text, b) {
				found = append(found, name+" "+form)
			}
		}
	}
	return found
}

// TestTracesAreFound shows that what the audit looks with can see.
func TestTracesAreFound(t *testing.T) {
	t.Parallel()
	secret := []byte("a secret \x00\xff of some length")
	for form, b := range forms(secret) {
		if got := traces(append([]byte("before"), append(b, "after"...)...), map[string][]byte{"it": secret}); len(got) == 0 {
			t.Errorf("%s: not seen", form)
		}
	}
	if got := traces([]byte("a secret of some length"), map[string][]byte{"it": secret}); len(got) != 0 {
		t.Errorf("seen where it isn't: %v", got)
	}
}

// TestNoSecretShows runs a cluster with every secret that there is, through load, a
// kill, a rotation and a snapshot, and looks for them wherever they must not be.
func TestNoSecretShows(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(3))
	secrets := map[string][]byte{"the bot's token": []byte(c.Token),
		"the end of the bot's token": []byte(c.Token[strings.LastIndexByte(c.Token, '.')+1:])}
	c.Proxies = true
	join := c.Secure("--log-level", "debug")
	secret := func(name, text string) string {
		text = strings.TrimSpace(text)
		secrets[name] = []byte(text[strings.LastIndexByte(text, '.')+1:])
		return text
	}
	secret("the join token", join)
	c.Admin = secret("the admin token", c.OK("joe", "admin-token", "create", "canary-token", "--right", "admin"))
	secret("another admin token", c.OK("mike", "admin-token", "create", "reader", "--right", "read"))
	key := secret("the client key", c.OK("mike", "client-key", "create", "web"))
	const canary = "canary-that-anybody-may-see"
	c.OK("joe", "kv", "put", "canary", `"`+canary+`"`)

	c.Load(3*time.Second, func() {
		for _, id := range []string{"joe", "mike", "robert"} {
			c.WaitProxy(id, key, http.StatusOK)
		}
		c.Kill9("mike")
	})
	c.Restart("mike")
	c.WaitReady()
	keysOf(t, c, secrets)
	c.OK("robert", "tls", "rotate")
	wait.For(t, "the rotation is done", func() error {
		var s api.TLS
		err := c.Request(http.MethodGet, "joe", "/v1/tls", nil, &s)
		return wait.That(err == nil && s.Epoch == 2 && s.Next == 0, "%+v, %v", s, err)
	})
	wait.For(t, "the bot's token is sealed anew", func() error {
		var s api.BotToken
		err := c.Request(http.MethodGet, "joe", "/v1/bot-token", nil, &s)
		return wait.That(err == nil && s.Epoch == 2, "%+v, %v", s, err)
	})
	c.OK("joe", "snapshot", "save", filepath.Join(c.Dir, "joe", "saved.snap"))
	keysOf(t, c, secrets)
	if len(secrets) < 6+2+2+3 {
		t.Fatalf("only %d secrets are looked for", len(secrets))
	}

	audit(t, c, secrets, canary)
}

// keysOf adds what the nodes' own key files hold, and the authorities' keys.
func keysOf(t *testing.T, c *cluster, secrets map[string][]byte) {
	t.Helper()
	state := stateOf(t, c)
	for id, n := range c.Nodes {
		k, err := trust.OpenKeychain(trust.Directory(n.Dir), id)
		must(t, err)
		own, err := k.Certificate()
		must(t, err)
		der, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
		must(t, err)
		addKey(t, secrets, fmt.Sprintf("%s's key until %d", id, k.NotAfter().Unix()), der)
		all, _ := k.Secrets()
		for _, s := range all {
			secrets[fmt.Sprintf("the cluster's secret of epoch %d", s.Epoch)] = s.Key[:]
			for _, a := range state.Trust().Authorities {
				if der, err := s.Unseal("authority", trust.Fingerprint(a.Cert), a.Key); err == nil {
					addKey(t, secrets, fmt.Sprintf("the authority's key of epoch %d", s.Epoch), der)
				}
			}
		}
	}
}

// addKey adds a private key: what is secret of it is one number.
func addKey(t *testing.T, secrets map[string][]byte, name string, der []byte) {
	t.Helper()
	key, err := x509.ParseECPrivateKey(der)
	if err != nil {
		pkcs, err := x509.ParsePKCS8PrivateKey(der)
		must(t, err)
		if der, err = x509.MarshalECPrivateKey(pkcs.(*ecdsa.PrivateKey)); err != nil {
			t.Fatal(err)
		}
		if key, err = x509.ParseECPrivateKey(der); err != nil {
			t.Fatal(err)
		}
	}
	b, err := key.Bytes()
	must(t, err)
	secrets[name] = b
}

// stateOf reads the replicated state out of a snapshot.
func stateOf(t *testing.T, c *cluster) (s *fsm.State) {
	t.Helper()
	path := filepath.Join(c.Dir, "state.snap")
	c.OK("joe", "snapshot", "save", path)
	f, err := os.Open(path)
	must(t, err)
	defer func() { _ = f.Close(); _ = os.Remove(path) }()
	k, err := trust.OpenKeychain(trust.Directory(c.Nodes["joe"].Dir), "joe")
	must(t, err)
	b, err := backup.Read(bufio.NewReaderSize(f, 64<<10), backup.Unseal(k.BackupKey))
	must(t, err)
	if b.Header.Encryption == backupfile.None {
		t.Error("the backup is in clear")
	}
	return b.State
}

// audit looks for secrets in files, logs, arguments and answers, and for something
// in each that is there. It ends the nodes.
func audit(t *testing.T, c *cluster, secrets map[string][]byte, canary string) {
	t.Helper()
	look := func(where string, text []byte, seen string) {
		if found := traces(text, secrets); len(found) > 0 {
			t.Errorf("%s: %v", where, found)
		}
		if seen != "" && !bytes.Contains(text, []byte(seen)) {
			t.Errorf("%s doesn't hold %q: the audit looks in the wrong place", where, seen)
		}
	}
	for id, n := range c.Nodes {
		var all []byte
		files := 0
		err := filepath.WalkDir(n.Dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && d.Name() != trust.FileName {
				var b []byte
				b, err = os.ReadFile(path)
				b = bytes.TrimRight(b, "\x00") // most of a file of the log
				look(path, b, "")
				all = append(all, b...)
				files++
			}
			if errors.Is(err, fs.ErrNotExist) { // the node has renamed it, as it does with the rotation's snapshot
				return nil
			}
			return err
		})
		if err != nil || files < 3 {
			t.Fatalf("%s: %d files, %v", id, files, err)
		}
		look(id+"'s directory", all, "")
		look(id+"'s log", []byte(n.Proc.Log()), "using the bot token stored in the cluster")
		argv, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", n.Proc.PID()))
		if err != nil {
			t.Skip("no /proc here")
		}
		look(id+"'s arguments", argv, "--proxy-addr")
		look(id+"'s metrics", c.answer(id, "/metrics", c.Admin), "botnode_is_leader")
		auditRoutes(t, c, id, look, canary)
	}
	c.Unharmed()
	c.Emptied()
	for id, n := range c.Nodes { // the data key, which may lie beside the log, must not lead to a secret either
		c.Kill9(id)
		entries, snapshots := datadir.Decrypted(t, n.Dir)
		plain := slices.Concat(entries, snapshots)
		for _, entry := range entries { // commands that share an entry may be compressed
			if cmds, err := fsm.SplitBatch(entry); err == nil { // the others are raft's own
				plain = append(plain, cmds...)
			}
		}
		look(id+"'s decrypted directory", slices.Concat(plain...), canary)
	}
}

// auditRoutes reads everything that can be read of a node's API, but what hands out
// the key of backups.
func auditRoutes(t *testing.T, c *cluster, id string, look func(where string, text []byte, seen string), canary string) {
	t.Helper()
	guild := c.Sim.GuildIDs()[0].String()
	fill := strings.NewReplacer("/nodes/{id}", "/nodes/joe", "/shards/{id}", "/shards/0", "/guilds/{id}", "/guilds/"+guild,
		"{kind}", "members", "/users/{id}", "/users/1", "{key...}", "canary", "{profile}", "goroutine", "/bundle", "/bundle?seconds=0")
	seen := map[string]string{"/kv": canary, "/kv/{key...}": canary, "/nodes": c.Nodes["joe"].Addr,
		"/admin-tokens": "canary-token", "/events": "event"}
	deployer := strings.TrimSpace(c.OK(id, "admin-token", "create", "deploy-"+id, "--right", "deploy"))
	read := 0
	for _, r := range admin.Routes() {
		path, reads := strings.CutPrefix(r.Pattern, "GET ")
		if !reads || path == "/tls/backup-key" {
			continue
		}
		token := c.Admin
		if r.Right == fsm.AdminDeploy {
			token = deployer
		}
		look(id+": "+r.Pattern, c.answer(id, "/v1"+fill.Replace(path), token), seen[path])
		read++
	}
	if read < 20 {
		t.Errorf("only %d routes were read", read)
	}
}

// answer reads what a path of a node's API says, for a while where it doesn't end.
func (c *cluster) answer(id, path, token string) []byte {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), wait.Patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.Nodes[id].HTTP+path, http.NoBody)
	c.Must(err)
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := c.HTTP(c.Nodes[id]).Do(req)
	if err != nil {
		c.T.Fatalf("%s %s: %v", id, path, err)
	}
	defer func() { _ = res.Body.Close() }()
	if !strings.Contains(path, "/bundle") { // which asks all nodes
		defer time.AfterFunc(2*time.Second, cancel).Stop()
	}
	b, _ := io.ReadAll(res.Body) // a stream ends with its context
	if res.StatusCode == http.StatusUnauthorized || res.StatusCode == http.StatusForbidden {
		c.T.Errorf("%s %s: %s", id, path, res.Status)
	}
	return b
}
