package fsm

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/setting"
)

func TestEveryFieldOfTheConfigurationHasARow(t *testing.T) {
	for field := range reflect.TypeFor[Config]().Fields() {
		member, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		hasRow := slices.ContainsFunc(setting.Rows, func(r setting.Row) bool { return r.Field == member })
		if member == "" || !hasRow && member != setting.SettingsField {
			t.Errorf("Config.%s would pass the gates of the rules version: in place of a field, "+
				"give a new setting a row in internal/operator/setting", field.Name)
		}
	}
}

func TestSecretSettingsHaveTheRulesOfTheirCommands(t *testing.T) {
	for key, kind := range map[string]Kind{"alert_webhook": KindOf(new(SetAlertWebhook)), "heartbeat_url": KindOf(new(SetHeartbeat))} {
		if row, _ := setting.Find(key); row.Rules != rowsByKind[kind].rules {
			t.Errorf("%s has the rules %d, and its command %d", key, row.Rules, rowsByKind[kind].rules)
		}
	}
}

// TestConfigureStoresWhatEachReleaseStores sends all members, and lists what the nodes of each release know of them.
func TestConfigureStoresWhatEachReleaseStores(t *testing.T) {
	const config = `{"follow_worker":false,"retain_ms":-1,"catch_up_bytes":1,"catch_up_ms":1,"worker_parts":"manager",
		"worker_settings":{"worker_replay":"all"},"worker_max_memory":1,"worker_restart_at":"@daily",
		"alert_error_text":false,"interrupted_notice":"a","dead_menu_notice":"b","event_delay_ms":0,
		"presence":{},"journal":["READY"],"rest_per_second":1,"caches":{"roles":{"mode":"off"}}}`
	added := map[uint64]string{
		1: "api intents shards placement failback failback_after_ms retain_bytes max_attempts identify_reserve " +
			"presence journal rest_per_second caches",
		7:  "retain_ms catch_up_bytes catch_up_ms event_delay_ms",
		9:  "worker_parts",
		10: "worker_settings worker_max_memory worker_restart_at alert_error_text interrupted_notice dead_menu_notice",
		11: "follow_worker",
	}
	var want []string
	for rules := uint64(1); rules <= KnownRules; rules++ {
		want = append(want, strings.Fields(added[rules])...)
		slices.Sort(want)
		b := newBench(t)
		b.must(&Rules{N: rules}, &Configure{Bot: testBot, Config: []byte(config)})
		var stored map[string]json.RawMessage
		if err := json.Unmarshal(b.bot().Config.encode(), &stored); err != nil {
			t.Fatal(err)
		}
		if got := slices.Sorted(maps.Keys(stored)); !slices.Equal(got, want) {
			t.Errorf("rules %d store\n%v, want\n%v", rules, got, want)
		}
	}
}

// TestNewSettingIsStoredOnlyUnderItsRules compares a node that has a new row with one that lacks it. It changes the
// rows, so it isn't parallel.
func TestNewSettingIsStoredOnlyUnderItsRules(t *testing.T) {
	configured := func(rules uint64) *bench {
		b := newBench(t)
		b.must(&Rules{N: rules}, &Configure{Bot: testBot, Config: []byte(`{"settings":{"new_switch":"true"}}`)})
		return b
	}
	olderNode := configured(KnownRules - 1).state.Digest()
	withoutRow := configured(KnownRules).state.Digest()

	rows := setting.Rows
	t.Cleanup(func() { setting.Rows = rows })
	setting.Rows = append(slices.Clip(rows),
		setting.Row{Key: "new_switch", Type: setting.Switch(), Default: "false", Rules: KnownRules})
	if configured(KnownRules-1).state.Digest() != olderNode {
		t.Error("the digest differs from an older node's")
	}
	b := configured(KnownRules)
	if b.state.Digest() == withoutRow {
		t.Error("the digest doesn't see the setting")
	}

	var snapshot bytes.Buffer
	capture, err := b.Capture()
	if err == nil {
		_, err = capture.WriteTo(&snapshot)
	}
	if err != nil {
		t.Fatal(err)
	}
	restored, _, err := ReadSnapshot(&snapshot)
	if err != nil || !setting.Of(restored.Bot(testBot).Config.Settings, "new_switch").Bool() {
		t.Errorf("the snapshot lacks the setting: %v", err)
	}
}
