package discordcheck

import (
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

func rebuild(t *testing.T, guilds ...[]byte) (string, error) {
	first := &conn{}
	for _, guild := range guilds {
		first.got.events = append(first.got.events, event{kind: discord.EventGuildCreate, data: gjson.ParseBytes(guild)})
	}
	return (&checker{sessions: sessions{conns: []*conn{first}}}).rebuildGuilds(t.Context())
}

func TestRichGuildsAreRebuilt(t *testing.T) {
	if message, err := rebuild(t, richguilds.Before()...); err != nil || !strings.HasSuffix(message, " 5 servers") {
		t.Errorf("got %q, %v", message, err)
	}
}

func TestReportNamesFieldsAndNoValues(t *testing.T) {
	_, err := rebuild(t, []byte(`{"id":"1480898012841508880","roles":[{"name":"`+userText+`"}],
		"channels":[{"id":"2","guild_id":"1480898012841508880"},{"id":"3","guild_id":"1480898012841508880"}]}`))
	if !is[failure](err) || !strings.HasSuffix(err.Error(), ": channels[].guild_id, roles[]") || private.MatchString(err.Error()) {
		t.Errorf("got %v", err)
	}
}
