package rest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
)

// deletedDeferral is an interaction whose public deferral a moderator has deleted.
type deletedDeferral struct {
	t        *testing.T
	discord  *sim.Server
	channel  sim.ID
	fallback ChannelFallback
}

func newDeletedDeferral(t *testing.T, isForeign bool) *deletedDeferral {
	d := &deletedDeferral{t: t, discord: sim.New(sim.Options{Guilds: 1, Members: 3, Latency: -1, AllRights: true})}
	t.Cleanup(d.discord.Close)
	d.channel = d.discord.TextChannels(d.discord.GuildIDs()[0])[0]
	if isForeign {
		d.channel = sim.ForeignChannel
	}
	in, err := d.discord.Interact(sim.Interact{Channel: d.channel, Type: 2, Name: "x", Data: map[string]any{}})
	if err != nil {
		t.Fatal(err)
	}
	d.fallback = ChannelFallback{API: "http://discord.example/api/v10", Next: d, Interaction: deferral.Interaction{
		ID: discord.Snowflake(in.ID), Application: 99, Token: in.Token, Channel: discord.Snowflake(d.channel),
	}}
	d.send(http.MethodPost, fmt.Sprintf("/interactions/%d/%s/callback", in.ID, in.Token), `{"type":5}`)
	thinking := d.webhook(http.MethodGet, "/messages/@original", "").Get("id").Uint()
	if err := d.discord.DeleteMessage(d.channel, sim.ID(thinking)); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *deletedDeferral) RoundTrip(req *http.Request) (*http.Response, error) {
	req.Header.Set("Authorization", "Bot "+d.discord.Token())
	w := httptest.NewRecorder()
	d.discord.ServeHTTP(w, req)
	return w.Result(), nil
}

func (d *deletedDeferral) send(method, path, body string) gjson.Result {
	req, _ := http.NewRequestWithContext(d.t.Context(), method, d.fallback.API+path, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	res, err := d.fallback.RoundTrip(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	answer, _ := io.ReadAll(res.Body)
	return gjson.ParseBytes(answer)
}

func (d *deletedDeferral) webhook(method, below, body string) gjson.Result {
	return d.send(method, "/webhooks/99/"+d.fallback.Token+below, body)
}

func (d *deletedDeferral) wantShown(want string) {
	d.t.Helper()
	var texts []string
	for _, m := range d.discord.History(d.channel) {
		texts = append(texts, gjson.GetBytes(m, "content").Str)
	}
	if got := strings.Join(texts, " "); got != want {
		d.t.Errorf("users see %q, want %q", got, want)
	}
}

func TestPublicAnswerGoesToTheChannelIfItsDeferralWasDeleted(t *testing.T) {
	d := newDeletedDeferral(t, false)
	sent := d.webhook(http.MethodPost, "", `{"content":"@everyone"}`)
	d.wantShown("@everyone")
	if sent.Get("mention_everyone").Raw != "false" {
		t.Errorf("the message pings more than an answer would: %s", sent)
	}
	message := "/messages/" + sent.Get("id").Str
	d.webhook(http.MethodPatch, message, `{"content":"b"}`)
	d.wantShown("b")
	d.webhook(http.MethodDelete, message, "")
	d.wantShown("")
	const emptyMessage = 50006
	if refusal := d.webhook(http.MethodPost, "", `{}`); refusal.Get("code").Int() != emptyMessage {
		t.Errorf("an empty message gets %s", refusal)
	}
}

func TestAnswerStaysUnseenIfTheChannelMustNotHaveIt(t *testing.T) {
	const required = "type content mentions mention_roles attachments embeds.0.type timestamp edited_timestamp " +
		"flags components.0.id components.0.components.0.id id channel_id pinned mention_everyone tts author.id " +
		"author.username author.avatar author.discriminator author.public_flags author.flags author.global_name " +
		"author.primary_guild"
	const fields = `"content":"a","embeds":[{"title":"t"}],` +
		`"components":[{"type":1,"components":[{"type":2,"style":1,"label":"l","custom_id":"c"}]}]`
	for flags, isForeign := range map[int]bool{deferral.FlagPrivate: false, 0: true} {
		d := newDeletedDeferral(t, isForeign)
		sent := d.webhook(http.MethodPost, "", fmt.Sprintf(`{"flags":%d,%s}`, flags, fields))
		for field := range strings.FieldsSeq(required) {
			if !sent.Get(field).Exists() {
				t.Errorf("%s lacks %s", sent, field)
			}
		}
		edited := d.webhook(http.MethodPatch, "/messages/"+sent.Get("id").Str, `{"content":"b"}`)
		if edited.Get("content").Str != "b" {
			t.Errorf("an edit gets %s", edited)
		}
		d.wantShown("")
	}
}
