package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
)

func TestTimesOfLogs(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("", 2*3600))
	show := func(ms int64) string {
		if ms == 0 {
			return "-"
		}
		return time.UnixMilli(ms).In(now.Location()).Format("02 15:04:05.999")
	}
	for line, want := range map[string]string{
		"--since 2d --until 90m":                       "48h0m0s - 10 10:30:00",
		"--since 2026-03-01 --until 2026-03-01":        "0s 01 00:00:00 01 23:59:59.999",
		"--since 2026-03-01 14:30:05 --until 14:45":    "0s 01 14:30:05 01 14:45:59.999",
		"--until 2026-03-02 --since 2026-03-01 14:30":  "0s 01 14:30:00 02 23:59:59.999",
		"--since 2026-03-01T14:30:05Z --until 1:00:00": "0s 01 16:30:05 02 01:00:00.999",
		"--since 2026-03-01T14:30":                     "0s 01 14:30:00 -",
		"--since 11:30 --until 12:30":                  "0s 10 11:30:00 10 12:30:59.999",
		"--since 13:00":                                "0s 09 13:00:00 -",
		"--since yesterday 9:00 --until today":         "0s 09 09:00:00 10 23:59:59.999",
		"--since 2026-03-11":                           "in the future",
		"--since today --until yesterday":              "before --since",
		"--since 0":                                    "is no time",
		"--until 2026-02-30":                           "is no time",
		"14:30 --since today":                          "takes no arguments",
	} {
		var r logsRange
		var q api.LogsQuery
		cmd := new(cobra.Command)
		r.addFlags(cmd.Flags())
		must(t, cmd.ParseFlags(strings.Fields(line)))
		err := r.takeArgs(cmd, cmd.Flags().Args())
		if err == nil {
			err = r.read(&q, now)
		}
		got := q.Since.String() + " " + show(q.FromMS) + " " + show(q.UntilMS)
		if got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %s, %v; want %s", line, got, err, want)
		}
	}
}
