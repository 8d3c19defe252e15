package restclient

import (
	"io"
	"net/http"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
)

// TestResultsThatDisgoMisreads runs with the client of a handler, and with the one for outside of handlers.
func TestResultsThatDisgoMisreads(t *testing.T) {
	const role = `{"id":"2","tags":{"premium_subscriber":null}}`
	const invite = `{"code":"x","target_type":1}`
	bodies := map[string]string{
		"/guilds/7": `{"id":"7","roles":[` + role + `]}`, "/guilds/7/roles": "[" + role + "]", "/guilds/7/roles/2": role,
		"/invites/x": invite, "/guilds/7/invites": "[" + invite + "]",
		"/guilds/7/integrations": `[{"type":"youtube","subscriber_count":12}]`,
	}
	trip := transportFunc(func(req *http.Request) (*http.Response, error) {
		body := io.NopCloser(strings.NewReader(bodies[req.URL.Path]))
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: body}, nil
	})
	const api = "http://discord.invalid"
	run := RunClient{
		Context:       t.Context(),
		Transport:     func() (http.RoundTripper, string, error) { return trip, api, nil },
		BeforeRequest: func() error { return nil },
	}
	for name, client := range map[string]disgorest.Rest{"run": must(run.REST()), "plain": New(trip, api)} {
		for _, got := range []dgo.Role{
			must(client.GetGuild(7, false)).Roles[0], must(client.GetRoles(7))[0], *must(client.GetRole(7, 2)),
		} {
			if !got.Tags.PremiumSubscriber || got.GuildID != 7 {
				t.Errorf("%s: a role of guild %d has the tags %+v", name, got.GuildID, got.Tags)
			}
		}
		for _, got := range []dgo.Invite{*must(client.GetInvite("x")), must(client.GetGuildInvites(7))[0].Invite} {
			if got.TargetType != dgo.InviteTargetTypeStream {
				t.Errorf("%s: an invite has the target type %d", name, got.TargetType)
			}
		}
		if got := must(client.GetIntegrations(7))[0].(dgo.YouTubeIntegration); got.SubscriberCount != 12 {
			t.Errorf("%s: the integration is %+v", name, got)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
