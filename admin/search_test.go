package admin

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestSearch(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.event(3, "GUILD_MEMBER_ADD", `{"guild_id":"`+testGuild+`","user":{"id":"9","username":"gene1","global_name":"\u00c4rger 42"},"roles":[]}`)
	f.event(4, "THREAD_CREATE", `{"guild_id":"`+testGuild+`","id":"10","type":11,"parent_id":"100000000000000002","name":"Bug"}`)
	base := serve(t, ServerOptions{Backend: f.backend()}) + "/v1/cache/search?q="
	for q, want := range map[string]string{
		"GENE":               "channel general in G <&>; user gene1 in ; ",
		"#gene":              "channel general in G <&>; ",
		"@gene":              "user gene1 in ; ",
		"ärg":                "user gene1 in ; ",
		"42":                 "user gene1 in ; ",
		"<&":                 "guild G <&> in ; ",
		"bug":                "channel Bug in G <&>; ",
		"username":           "",
		"100000000000000077": "",
		"9, 10,77,100000000000000003," + testGuild: "guild G <&> in ; channel b in G <&>; channel Bug in G <&>; user gene1 in ; ",
	} {
		found, _ := answerOf[api.Found](t, "GET", base+url.QueryEscape(q))
		got := ""
		for _, m := range found.Matches {
			got += fmt.Sprintf("%s %s in %s; ", m.Kind, m.Name, m.GuildName)
			if again, _ := answerOf[api.Found](t, "GET", base+m.ID); len(again.Matches) != 1 || again.Matches[0] != m {
				t.Errorf("the id of %+v finds %+v", m, again)
			}
		}
		if got != want || found.Partial || found.Matches == nil {
			t.Errorf("%s: got %q, want %q; %+v", q, got, want, found)
		}
	}
	for _, q := range []string{"", " #", strings.Repeat("x", maxSearchName+1), strings.Repeat("1,", maxSearchIDs) + "1"} {
		if got := ask(t, "GET", base+url.QueryEscape(q), ""); got.status != 400 {
			t.Errorf("%.20q: %d %s", q, got.status, got.body)
		}
	}
}

func TestSearchPutsTheExactNameFirst(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	for i := range maxMatches + 6 {
		name := fmt.Sprint("help-", i)
		if i == maxMatches+5 {
			name = "help"
		}
		f.event(int64(3+i), "CHANNEL_CREATE", fmt.Sprintf(`{"guild_id":%q,"id":"%d","type":0,"name":%q}`, testGuild, 1+i, name))
	}
	found, _ := answerOf[api.Found](t, "GET", serve(t, ServerOptions{Backend: f.backend()})+"/v1/cache/search?q=help")
	if len(found.Matches) != maxMatches || found.Matches[0].Name != "help" || !found.Partial {
		t.Errorf("%+v", found)
	}
}
