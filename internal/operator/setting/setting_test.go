package setting_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/operator/setting"
)

func TestTypes(t *testing.T) {
	for _, tt := range []struct {
		typ                  setting.Type
		typed, want, refusal string
	}{
		{typ: setting.Switch(), typed: "ON", want: "true"},
		{typ: setting.Switch(), typed: "maybe", refusal: "must be true or false"},
		{typ: setting.Choice("a", "b", "c"), typed: "d", refusal: "must be a, b or c"},
		{typ: setting.Number(1, 2000), typed: "1_000", want: "1000"},
		{typ: setting.Number(1, 9), typed: "10", refusal: "from 1 to 9"},
		{typ: setting.Number(1, setting.NoLimit), typed: "0", refusal: "1 or greater"},
		{typ: setting.Size(0, setting.NoLimit), typed: "1KiB", want: "1024"},
		{typ: setting.Size(1, 1024), typed: "2KiB", refusal: "from 1 to 1024"},
		{typ: setting.Size(1, 1024), typed: "0", refusal: "from 1 to 1024"},
		{typ: setting.Duration(0, 24*time.Hour), typed: "1d", want: "24h0m0s"},
		{typ: setting.Duration(10*time.Minute, 24*time.Hour), typed: "1s", refusal: "between 10m and 24h"},
		{typ: setting.Duration(0, 90*time.Minute), typed: "2h", refusal: "between 0s and 1h30m"},
		{typ: setting.Text(2), typed: "äö", want: "äö"},
		{typ: setting.Text(2), typed: "abc", refusal: "may have 2"},
		{typ: setting.Text(2), typed: "\xff", refusal: "UTF-8"},
	} {
		got, err := tt.typ.Parse(tt.typed)
		if string(got) != tt.want || (err == nil) != (tt.refusal == "") ||
			err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("%q gives %q and %v, want %q and %q", tt.typed, got, err, tt.want, tt.refusal)
		}
	}
}

func useOnlyRow(t *testing.T, row setting.Row) {
	rows := setting.Rows
	t.Cleanup(func() { setting.Rows = rows })
	setting.Rows = []setting.Row{row}
}

func TestOfFallsBackToTheDefault(t *testing.T) {
	useOnlyRow(t, setting.Row{Key: "pause", Type: setting.Duration(0, time.Hour), Default: "1m0s"})
	for stored, want := range map[string]time.Duration{"5s": 5 * time.Second, "2h": time.Minute} {
		if got := setting.Of(map[string]string{"pause": stored}, "pause").Duration(); got != want {
			t.Errorf("%s is read as %v, want %v", stored, got, want)
		}
	}
	if got := setting.Of(nil, "pause").Duration(); got != time.Minute {
		t.Errorf("unset, it is %v", got)
	}
}

func TestCheckKeepsTheKeysOfANewerVersion(t *testing.T) {
	useOnlyRow(t, setting.Row{Key: "loud", Type: setting.Switch(), Default: "false"})
	given := map[string]string{"loud": "yes", "newer": "x"}
	got, err := setting.Check(given)
	if want := map[string]string{"loud": "true", "newer": "x"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
	if given["loud"] != "yes" {
		t.Error("the map was changed in place")
	}
}
