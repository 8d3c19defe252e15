package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

func TestGuild(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	withFunctions(f)
	for i := range api.MaxTimerPage + 10 {
		setTimer(f, uint64(i+1), "remind", fmt.Sprint(i), int64(i+1), fmt.Sprintf(`{"guild_id":"%d","value":1}`, 7+i%2))
	}
	f.apply(&fsm.Ready{Bot: "default", Shard: testShard, Epoch: 1, After: 1, SID: "s2", URL: "u", S: 1, At: 1,
		Raw: []byte(`{"user":{"id":"4","username":"bot"},"guilds":[{"id":"7"},{"id":"8","unavailable":true}]}`)})
	const allButFiles = 1<<6 | 1<<10 | 1<<11 | 1<<14 | 1<<16 | 1<<38
	guild := fmt.Sprintf(`{"id":"7","name":"Seven","member_count":12,"owner_id":"1",
		"roles":[{"id":"7","permissions":"%d"},{"id":"6","permissions":"0"}],
		"members":[{"user":{"id":"4","username":"bot"},"roles":["6"]}],"channels":[
		{"id":"11","type":0,"name":"open","permission_overwrites":[{"id":"6","type":0,"allow":"32768","deny":"0"}]},
		{"id":"12","type":0,"name":"hidden","permission_overwrites":[{"id":"7","type":0,"allow":"0","deny":"1024"}]},
		{"id":"13","type":5,"name":"news","permission_overwrites":[{"id":"4","type":1,"allow":"0","deny":"2048"}]},
		{"id":"14","type":4,"name":"category"}]}`, int64(allButFiles))
	f.apply(&fsm.Events{Bot: "default", Shard: testShard, Epoch: 1, SID: "s2", Prev: 1, At: 5,
		Evs: []fsm.Event{{S: 2, Type: "GUILD_CREATE", Guild: 7, Raw: []byte(guild)}}})
	base := serve(t, ServerOptions{Backend: f.backend()}) + "/v1/guilds/"

	g, _ := answerOf[api.Guild](t, "GET", base+"7")
	const want = "Seven 12 [Attach Files] [{12 hidden [View Channel]} {13 news [Send Messages Embed Links Attach Files]}] "
	if got := fmt.Sprintln(g.Name, g.Members, g.Lacks, g.Channels, g.Unknown); got != want+"\n" {
		t.Errorf("got  %swant %s", got, want)
	}
	if g.TimerCount != api.MaxTimerPage/2+5 || len(g.Timers) != maxGuildTimers || g.Timers[1].Key != "2" || g.TimersPartial {
		t.Errorf("%d timers: %+v", g.TimerCount, g.Timers)
	}
	if g, _ = answerOf[api.Guild](t, "GET", base+"8"); !g.Unavailable || g.Unknown == "" {
		t.Errorf("a guild that Discord hasn't sent: %+v", g)
	}
	got := ask(t, "POST", strings.TrimSuffix(base, "guilds/")+"forget", `{"user":"7"}`)
	if got.status != 400 || !strings.Contains(got.body, "is a guild") {
		t.Errorf("forgetting the guild as a user: %+v", got)
	}
}
