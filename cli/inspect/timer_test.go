package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

// TestStatusShowsTimers where there are some.
func TestStatusShowsTimers(t *testing.T) {
	st := testStatus()
	if text := botTable(terminal.Style{}, &st).String(); strings.Contains(text, "timer") {
		t.Errorf("without timers:\n%s", text)
	}
	st.Bots = append(st.Bots, api.Bot{Name: "other", Timers: api.BotTimers{Waiting: 12, NextMS: time.Now().Add(-time.Hour).UnixMilli()}})
	lines := strings.Split(botTable(terminal.Style{}, &st).String(), "\n")
	for i, end := range []string{"  timers  next timer", "       0  -", "      12  1h00m ago"} {
		if !strings.HasSuffix(lines[i], end) {
			t.Errorf("%q doesn't end with %q", lines[i], end)
		}
	}
}
