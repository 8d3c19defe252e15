package status

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

func TestStoppedRequestsAreAProblem(t *testing.T) {
	for invalid, want := range map[int]bool{8999: false, 9000: true} {
		f := finder{Facts: Facts{Status: &api.Status{Leader: &api.LeaderID{ID: "joe"}}}}
		f.bot(&api.Bot{Name: "b", RESTInvalid: invalid})
		if got := slices.ContainsFunc(f.out,
			func(p api.Problem) bool { return p.Code == "rest_stopped" }); got != want {
			t.Errorf("%d invalid requests: %+v", invalid, f.out)
		}
	}
}

func TestDeferredInteractionsDontLag(t *testing.T) {
	ago := func(d time.Duration) int64 { return time.Now().Add(-d).UnixMilli() }
	for e, want := range map[*fsm.Entry]bool{
		{Type: discord.EventInteractionCreate, At: ago(5 * time.Minute)}:              true,
		{Type: discord.EventInteractionCreate, At: ago(5 * time.Minute), Attempts: 1}: true, // its node has restarted
		{Type: discord.EventInteractionCreate, At: ago(16 * time.Minute)}:             false,
		{Type: discord.EventMessageCreate, At: ago(5 * time.Minute)}:                  false,
	} {
		if deferred(e) != want {
			t.Errorf("%+v: want %v", e, want)
		}
	}
}
