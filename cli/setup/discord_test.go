package setup

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestTheWayToDiscord(t *testing.T) {
	type settings = map[string]string
	for _, tt := range []struct {
		settings settings
		want     string
	}{
		{nil, "discord.com:443"},
		{settings{"BOTNODE_DISCORD_API": "http://10.0.0.9:7400/api/v10"}, "10.0.0.9:7400"},
		{settings{"HTTPS_PROXY": "http://me:secret@proxy:3128"}, "proxy:3128"},
		{settings{"https_proxy": "proxy", "NO_PROXY": "discord.com"}, "discord.com:443"},
	} {
		f := world("", "a")
		f.request.Settings = tt.settings
		if got := net.JoinHostPort(f.wayToDiscord()); got != tt.want {
			t.Errorf("with %v it is %s, want %s", tt.settings, got, tt.want)
		}
	}
}

func TestAWaitNamesItsCause(t *testing.T) {
	st := &api.Status{Problems: []api.Problem{
		{Code: "few_voters", Message: "one node"},
		{Code: "node_cannot_run_bot", Message: "a can't reach Discord", Hint: "check its DNS"},
	}}
	err := notRunning(st, false, false)
	if !errors.Is(err, errs.ErrNotHealthy) || !strings.HasSuffix(err.Error(), "says: a can't reach Discord (check its DNS)") {
		t.Error(err)
	}
}
