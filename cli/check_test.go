package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// badValues has, for each key of the file, values that no node can run with.
var badValues = map[string][]string{
	"id": {"köln-1", `"a b"`, "a/b", strings.Repeat("x", 101)}, "data_dir": {"/dev/null"},
	"cluster_addr": {"localhost", "127.0.0.1:99999", "127.0.0.1:x", ":7101", "0.0.0.0:7101"}, "advertise_addr": {"joe:x", ":7101", "joe:99999"},
	"http_addr": {"7201", "127.0.0.1:-1"}, "metrics_addr": {"x", "127.0.0.1:99999"},
	"http_tls_cert": {"a.pem"}, "http_tls_key": {"a.pem"}, "proxy_tls_cert": {"a.pem"}, "proxy_tls_key": {"a.pem"},
	"proxy_addr": {"x", "127.0.0.1:99999", "0.0.0.0:7301"}, "proxy_public_url": {"wss://bots.example.org"},
	"bootstrap": {"maybe", "2"}, "cluster_tls": {"maybe"}, "insecure": {"maybe"}, "rejoin": {"maybe"},
	"hold_bots": {"maybe"}, "hold_rules": {"-1", "x"}, "renew_silent": {"maybe"},
	"standby": {"maybe"}, "worker_exclusive": {"maybe"}, "worker_start_timeout": {"10", "0s"},
	"worker_event_timeout": {"-1s"}, "worker_drain_timeout": {"2d"},
	"worker_overlap": {"maybe"}, "worker_reruns": {"twice"}, "worker_match_by_order": {"maybe"},
	"files": {"[.]", "[data, ../data]"}, "accept_deploys": {"maybe"},
	"worker_defer": {"maybe"}, "worker_restart_blocked": {"maybe"}, "worker_linger": {"-1s"}, "worker_linger_voice": {"25h"},
	"worker_load_timeout": {"-1s"}, "worker_quiet_timeout": {"2"}, "worker_pace": {"maybe"},
	"worker_replay":     {"some"},
	"standby_stateless": {"maybe"}, "worker_canary": {"-1s"},
	"deployed_as":  {"two words"},
	"secret_env":   {"KEY=value"},
	"cluster_name": {strings.Repeat("x", 65), `"a\tb"`},
	"pause_routes": {"maybe"}, "require_intents": {"maybe"},
	"logs_keep": {"1", "-1h"}, "logs_size": {"-1"},
	"stories_keep": {"1", "1s", "721h"}, "stories_keep_seen": {"-1h"}, "stories_size": {"-1", "2_000_000"},
	"stories_text": {"maybe"}, "alert_error_text": {"maybe"},
	"join": {"joe", "[joe:1, 'mike:x']", "joe:0", "127.0.0.1:7101"}, "bootstrap_expect": {"3", "-1", "three"}, "sync_nodes": {`"a b"`},
	"handler_drain_timeout": {"soon", "-1s", "16m"},
	"sync_timeout":          {"10", "-1s"}, "backup_every": {"1", "1ms"}, "backup_keep": {"-1", "1.5"},
	"backup_daily": {"maybe", "true"},
	"backup_s3":    {"s3://bucket", "http://s3.example.org/bucket", "https://key:word@s3.example.org/bucket", "https://s3.example.org/bucket"},
	"weight":       {"-1", "1_000_001", "x"}, "max_shards": {"-1", "1e9"}, "max_backlog": {"3", "-1", "1.5"},
	"builtin": {"pong"}, "log_store": {"boltdb", "WAL"}, "log_level": {"info.", "fatal"}, "log_format": {"text"}, "app": {"5", "[a]"},
	"bots": {"5", "[a]", "{'': {}}", "{default: 5}", "{default: {zzzzzz: 1}}"},
}

// badBotValues has the same for the keys of a bot.
var badBotValues = map[string][]string{
	"discord_api": {"discord.com", "'http://'", "'https://user:word@discord.com'"}, "intents": {"gilds"}, "shards": {"0", "lots", "5-2/8", "0-8/8"},
	"placement": {"near", "'prefer:a b'"}, "failback": {"maybe"}, "failback_after": {"5", "-1s", "48h"}, "retain_bytes": {"-1", "much"},
	"retain_time":    {"0", "30", "12h", "-1d", "4000d"},
	"event_delay":    {"-1ms", "2s", "40", "1500us"},
	"catch_up_bytes": {"-1", "much"}, "catch_up_time": {"5", "-1s", "1ms"},
	"worker_parts": {"0", "many", "5/4"}, "follow_worker": {"maybe"},
	"max_attempts": {"0", "-1"}, "identify_reserve": {"-1"}, "rest_per_second": {"1.5"}, "journal": {"[MESSAGE]"}, "app": {"5"},
	"presence": {"online", "{foo: bar}", "{activities: []}", "{status: asleep}", "{status: idle, activities: [{type: 0}]}", "{status: idle, actvities: []}",
		"{status: idle, activities: [{name: " + strings.Repeat("x", 36_000) + "}]}", "{status: idle, activities: [{name: '" + strings.Repeat("<", 1000) + "'}]}"},
	"caches": {"on", "{member: on}", "{members: {max: -1}}"},

	"worker_max_memory": {"500", "-1G", "much"}, "worker_restart_at": {"daily", "'0 4 * *'", "'*/5 * * * * *'"},

	"interrupted_notice": {strings.Repeat("x", 2001)}, "dead_menu_notice": {strings.Repeat("x", 2001)},
}

// TestCheckRefusesWhatStartDoes gives both the same files.
func TestCheckRefusesWhatStartDoes(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience) // ends a node that starts after all
	defer cancel()
	try := func(yml string) {
		path := write(t, yml)
		run := func(args ...string) string {
			var stderr output
			code := Run(ctx, Options{Args: args, Stderr: &stderr, LookupEnv: env(map[string]string{"DISCORD_TOKEN": secret}), Builtins: map[string]func() start.Program{"ping": nil}})
			said, _, _ := strings.Cut(stderr.String(), "\n")
			if code != errs.ExitUsage {
				t.Errorf("%s: %.200q: exit code %d: %s", args[0], yml, code, said)
			}
			return strings.ReplaceAll(said, path+": ", "")
		}
		if check, start := run("config", "check", path), run("start", "--config", path); check != start {
			t.Errorf("%.200q:\n  check: %s\n  start: %s", yml, check, start)
		}
	}
	for _, d := range input.InScope(input.ScopeStart) {
		anyPath := d.Key() == "backup_dir" || d.Key() == "data_key_file" || strings.HasSuffix(d.Key(), "token_file")
		if d.NoFile || anyPath || d.Key() == "alert_webhook_file" {
			continue // any path may be right, on another machine
		}
		if len(badValues[d.Key()]) == 0 {
			t.Errorf("no bad values for %s", d.Key())
		}
	}
	for key, values := range badValues {
		for _, v := range values {
			yml := fmt.Sprintf("%s: %s\n", key, v)
			for _, other := range []string{"data_dir: " + t.TempDir(), "cluster_addr: 127.0.0.1:0", "http_addr: 127.0.0.1:0"} {
				if !strings.HasPrefix(other, key) && (key != "join" || !strings.HasPrefix(other, "cluster_addr")) {
					yml += other + "\n"
				}
			}
			try(yml)
		}
	}
	for _, row := range setting.Rows {
		switch {
		case row.Scope == setting.OverridesFlag: // a key refuses what its flag does
			badBotValues[row.Key] = badValues[row.Key]
		case row.StoredIn() == setting.SettingsField: // too long for a text, and of no other type
			badBotValues[row.Key] = []string{strings.Repeat("x", 1<<16)}
		}
		if len(badBotValues[row.Key]) == 0 && row.StoredIn() != "" {
			t.Errorf("no bad values for %s", row.Key)
		}
	}
	for key, values := range badBotValues {
		for _, v := range values {
			try(fmt.Sprintf("data_dir: %s\ncluster_addr: 127.0.0.1:0\nhttp_addr: 127.0.0.1:0\nbots:\n  default:\n    %s: %s\n", t.TempDir(), key, v))
		}
	}
}

// TestFlagsAsTyped: values mean what a person reads in them, wherever they stand.
func TestFlagsAsTyped(t *testing.T) {
	vars := map[string]string{"DISCORD_TOKEN": secret, "BOTNODE_WEIGHT": "0070", "BOTNODE_CONFIG": write(t, "id: 0123\nbootstrap: yes\nmax_shards: 010\nbots: {default: {max_attempts: 010, failback: on, retain_bytes: 1_000}}\n")}
	c, err := configOf(t, Options{}, vars, "--max-backlog", "0256", "--sync-nodes", "1.10,007")
	must(t, err)
	n, seed := c.Node, c.Node.Bots[0].Seed
	if n.ID != "0123" || !n.Bootstrap || n.MaxShards != 10 || n.Weight != 70 || n.MaxBacklog != 256<<20 || !slices.Equal(n.SyncNodes, []string{"1.10", "007"}) {
		t.Errorf("%+v", n)
	}
	if seed.MaxAttempts != 10 || !seed.Failback || seed.RetainBytes != 1000 {
		t.Errorf("%+v", seed)
	}
}
