package inspect

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

func TestGroupOfRefusedTokensHasAHint(t *testing.T) {
	for title, wantsHint := range map[string]bool{
		"botnode refused GET /gateway/bot with 401: no key (client_key)": true,
		"Discord refused GET /users/@me: 401 with code 0":                false,
	} {
		var out strings.Builder
		g := api.ErrorGroup{Kind: api.ErrorRefused, Latest: api.Happening{Message: title}}
		printErrorGroup((&terminal.Printer{Out: &out}), &g)
		if strings.Contains(out.String(), "take the token from DISCORD_TOKEN") != wantsHint {
			t.Errorf("got\n%s", &out)
		}
	}
}
