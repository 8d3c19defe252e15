//go:build unix

package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/setting"
)

// addRowOfEachType declares new settings until the test ends, which therefore must not be parallel.
func addRowOfEachType(t *testing.T) {
	rows := setting.Rows
	t.Cleanup(func() { setting.Rows = rows })
	setting.Rows = slices.Concat(rows, []setting.Row{
		{Key: "new_switch", Type: setting.Switch(), Default: "false", Rules: fsm.KnownRules},
		{Key: "new_choice", Type: setting.Choice("off", "some"), Default: "some", Rules: fsm.KnownRules},
		{Key: "new_number", Type: setting.Number(1, 9), Default: "3", Rules: fsm.KnownRules},
		{Key: "new_size", Type: setting.Size(1024, setting.NoLimit), Default: "4096", Rules: fsm.KnownRules},
		{Key: "new_duration", Type: setting.Duration(time.Second, time.Hour), Default: "1m0s", Rules: fsm.KnownRules},
		{Key: "new_text", Type: setting.Text(5), Default: "", Rules: fsm.KnownRules},
	})
}

// customSamples has values for the rows whose type gives none, as `config get` shows them.
var customSamples = map[string]string{
	"placement": "prefer:joe", "retain_time": "off", "catch_up_bytes": "65536", "catch_up_time": "1h0m0s",
	"worker_parts": "manager", "worker_max_memory": "500MiB", "worker_restart_at": "@daily",
	"interrupted_notice": "Sorry.", "dead_menu_notice": "Again.", "event_delay": "20ms", "journal": "GUILD_CREATE",
}

// untriedKeys would change the bot's sessions, or aren't for `config set`. They have tests of their own.
var untriedKeys = []string{"discord_api", "intents", "shards", "presence", "caches"}

// sample is a setting with a value that isn't its default.
type sample struct {
	setting.Row
	value string
}

func (s sample) pair() string { return s.Key + "=" + s.value }

func samples(t *testing.T) (all []sample) {
	for _, row := range setting.Rows {
		if row.StoredIn() == "" || slices.Contains(untriedKeys, row.Key) {
			continue
		}
		value := customSamples[row.Key]
		if i := slices.IndexFunc(row.Type.Limits, func(v string) bool { return v != row.Default }); i >= 0 {
			value = row.Type.Limits[i]
		} else if value == "" {
			t.Fatalf("%s needs a value in customSamples", row.Key)
		}
		all = append(all, sample{row, value})
	}
	return all
}

// settings returns the output of `config show` without its revision.
func (c cluster) settings() string {
	_, lines, _ := strings.Cut(c.run("joe", "config show", 0), "\n")
	return lines
}

// configureAsVersion02 changes one setting as that version's command line does: it sends only what it knows.
func (c cluster) configureAsVersion02() {
	var config api.BotConfig
	var members map[string]json.RawMessage
	c.Must(c.Request(http.MethodGet, "joe", "/v1/config", nil, &config))
	c.Must(json.Unmarshal(config.Config, &members))
	known := make(map[string]json.RawMessage)
	for name := range strings.FieldsSeq("api intents shards placement failback failback_after_ms journal " +
		"retain_bytes retain_ms catch_up_bytes catch_up_ms worker_parts event_delay_ms max_attempts " +
		"identify_reserve rest_per_second") {
		known[name] = members[name]
	}
	known["max_attempts"] = json.RawMessage("77")
	c.Must(c.Request(http.MethodPut, "joe", "/v1/config",
		map[string]any{"revision": config.Revision, "config": known}, nil))
}

func TestEverySettingWorksFromItsRow(t *testing.T) {
	addRowOfEachType(t)
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		c.Wants("unset", 0, 0, c.run("joe", "config get new_duration", 0), "1m0s", "the default")
		excluded := map[string]string{"worker_exclusive": "worker_overlap=default", "standby": "worker_exclusive=default"}
		for _, s := range samples(t) {
			c.run("joe", "config set "+excluded[s.Key]+" "+s.pair(), 0, s.Key+" takes effect")
			c.run("joe", "config get "+s.Key, 0, s.value, "the bot's configuration")
		}
		c.run("joe", "config set new_number=10", errs.ExitUsage, "from 1 to 9")
		c.configureAsVersion02()
		c.run("joe", "config get max_attempts", 0, "77")
		for _, s := range samples(t) {
			if s.Key != "max_attempts" && s.Key != "worker_overlap" && s.Key != "worker_exclusive" {
				c.run("joe", "config set "+s.pair(), 0, "no changes")
			}
		}

		want := c.settings()
		backup := filepath.Join(c.Dir, "all.backup")
		c.run("joe", "snapshot save "+backup, 0)
		for _, bringBack := range []string{"config apply " + c.File("all.yaml", want), "snapshot restore --yes " + backup} {
			for _, s := range samples(t) {
				if len(s.Type.Limits) > 0 {
					c.run("joe", "config set "+s.Key+"=default", 0)
				}
			}
			if got := c.settings(); strings.Contains(got, "new_") || strings.Contains(got, "standby") {
				t.Errorf("default has left keys:\n%s", got)
			}
			c.run("joe", bringBack, 0)
			if got := c.settings(); got != want {
				t.Errorf("after %s:\n%s\nwant:\n%s", bringBack, got, want)
			}
		}
	})
}

func TestEverySettingWaitsForItsRules(t *testing.T) {
	addRowOfEachType(t)
	byRules := make(map[uint64][]sample)
	for _, s := range samples(t) {
		if s.Rules > fsm.OldestRules {
			byRules[s.Rules] = append(byRules[s.Rules], s)
		}
	}
	for rules, gated := range byRules {
		onCluster(t, func(_ *testing.T, c cluster) {
			c.found("--hold-rules", fmt.Sprint(rules-1))
			for _, s := range gated {
				c.run("joe", "config set "+s.pair(), errs.ExitFailed, "the key "+s.Key, "botnode upgrade finalize")
			}
		})
	}
}

func TestNodeChecksNewSettings(t *testing.T) {
	addRowOfEachType(t)
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		for entries, want := range map[string]string{
			`{"new_numbr":"1"}`: `unknown key "new_numbr"`, `{"new_number":"0"}`: "from 1 to 9",
			`{"max_attempts":"1"}`: `unknown key "max_attempts"`,
		} {
			config := api.BotConfig{Revision: 1, Config: json.RawMessage(`{"settings":` + entries + `}`)}
			err := c.Request(http.MethodPut, "joe", "/v1/config", config, nil)
			if err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), `\"`, `"`), want) {
				t.Errorf("%s: %v, want %s", entries, err, want)
			}
		}
	})
}
