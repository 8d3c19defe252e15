package input

import (
	"strings"
	"testing"
)

// TestFlagTable: every flag of start and every global flag is in the table, and
// no two share a variable.
func TestFlagTable(t *testing.T) {
	seen := map[string]bool{"BOTNODE_TOKEN": true, "BOTNODE_ADMIN_TOKEN": true, "BOTNODE_ADMIN_TOKEN_FILE": true}
	for _, d := range InScope(ScopeGlobal, ScopeStart, ScopeSeed, ScopeRun) {
		if seen[d.Env()] {
			t.Errorf("%s is taken twice", d.Env())
		}
		seen[d.Env()] = true
		if strings.Contains(d.Name, "token") && !strings.HasSuffix(d.Name, "token-file") {
			t.Errorf("--%s: a token is never a flag's value", d.Name)
		}
	}
	for _, name := range []string{
		"id", "data-dir", "cluster-addr", "advertise-addr", "http-addr", "http-tls-cert", "http-tls-key", "proxy-addr", "proxy-public-url", "proxy-tls-cert", "proxy-tls-key", "metrics-addr", "bootstrap", "join", "bootstrap-expect",
		"sync-nodes", "sync-timeout", "config", "token-file", "builtin", "log-level", "log-format", "insecure", "discord-api", "shards",
		"intents", "placement", "failback", "failback-after", "weight", "max-shards", "backup-dir", "backup-every", "backup-keep",
	} {
		if StartFlags().Lookup(name) == nil {
			t.Errorf("start has no --%s", name)
		}
	}
}
