package config

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/setting"
)

// TestRowsHaveTheDefaultsInForce compares them with the flags, and with the fields of a new configuration.
func TestRowsHaveTheDefaultsInForce(t *testing.T) {
	for _, line := range Lines(fsm.DefaultConfig()) {
		if row, _ := setting.Find(line.key); row.Default != line.value && row.Key != "intents" {
			t.Errorf("%s is %s by default, but its row says %s", line.key, line.value, row.Default)
		}
	}
	flags := input.StartFlags()
	for _, row := range setting.Rows {
		if row.Scope == setting.OverridesFlag && input.Text(flags, row.Flag()) != row.Default {
			t.Errorf("--%s is %s by default, but its row says %s", row.Flag(), input.Text(flags, row.Flag()), row.Default)
		}
	}
}

func TestWordsThatSwitchANotice(t *testing.T) {
	for value, want := range map[string]string{
		"off": "off", "OFF": "off", "no": "off", "false": "off", "none": "off", "off ": "off",
		"default": "", "Default": "", "on": "", "true": "",
		"Off we go": "Off we go",
	} {
		c := &fsm.Config{InterruptedNotice: "old"}
		must(t, SetKeys(input.BotConfig{Config: c}, []string{"interrupted_notice=" + value}))
		if c.InterruptedNotice != want {
			t.Errorf("%q is stored as %q, want %q", value, c.InterruptedNotice, want)
		}
	}
}

func TestSettingANodesKeyNamesItsFlag(t *testing.T) {
	err := SetKeys(input.BotConfig{Config: &fsm.Config{}}, []string{"logs_keep=1d"})
	if err == nil || !strings.Contains(err.Error(), "--node-env BOTNODE_LOGS_KEEP=") ||
		!strings.Contains(err.Error(), "restart the nodes with --logs-keep") {
		t.Errorf("got %v", err)
	}
}
