package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/userinput"
)

func TestConfigGetListsEachSettingWithItsDefault(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		var rows []string
		for _, key := range settableKeys() {
			if isLocal := key == appKey || key == "token_file"; !isLocal {
				rows = append(rows, `(?m)^ *`+key+` +\S+ +\S`)
			}
		}
		b.run("config get", 0, append(rows, `worker_max_memory +off +the default\n`)...)
		b.run("config get catch_up_time --json", 0, `"value": "default"`, `"default": "24h"`)
		b.run("config set catch_up_time=1h", 0)
		b.run("config get catch_up_time", 0, "1h0m0s +the bot's configuration")
	})
}

func TestDescribedDefaultsAreThoseOfTheState(t *testing.T) {
	defaults := keyDefaults()
	for key, wantMS := range map[string]int64{
		"catch_up_time": fsm.DefaultCatchUpMS, "retain_time": fsm.DefaultRetainMS,
	} {
		first, _, _ := strings.Cut(defaults[key], ",")
		if got, err := userinput.Duration(first); got != time.Duration(wantMS)*time.Millisecond {
			t.Errorf("%s is described as %q: %v", key, defaults[key], err)
		}
	}
	first, _, _ := strings.Cut(defaults["catch_up_bytes"], ",")
	if got, err := userinput.Size(first, 1); got != fsm.DefaultCatchUpBytes {
		t.Errorf("catch_up_bytes is described as %q: %v", first, err)
	}
}
