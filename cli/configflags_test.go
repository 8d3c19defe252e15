package cli

import (
	"testing"

	"github.com/botnode/botnode/cli/config"
	"github.com/botnode/botnode/cli/input"
)

func TestConfigGetListsEachSettingWithItsDefault(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		var rows []string
		for _, key := range config.SettableKeys() {
			if isLocal := key == input.AppKey || key == "token_file"; !isLocal {
				rows = append(rows, `(?m)^ *`+key+` +\S+ +\S`)
			}
		}
		b.run("config get", 0, append(rows, `worker_max_memory +off +the default\n`)...)
		b.run("config get catch_up_time --json", 0, `"value": "default"`, `"default": "24h"`)
		b.run("config set catch_up_time=1h", 0)
		b.run("config get catch_up_time", 0, "1h0m0s +the bot's configuration")
	})
}
