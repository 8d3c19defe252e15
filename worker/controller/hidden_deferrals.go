package controller

import (
	"net/http"
	"path"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// A node's public deferral is a message in a channel, which wouldn't exist without botnode. A command that purges the
// channel would delete it in place of a message that it was meant to delete, and would so destroy the only way to
// answer the interaction. So a program doesn't find such a deferral, or its stub, among a channel's messages.

const (
	listMessages  = "GET /channels/{id}/messages"
	deleteMessage = "DELETE /channels/{id}/messages/{id}"
	// greatestClockSkew is how far a node's clock is assumed to be behind Discord's at most.
	greatestClockSkew = time.Minute
)

// hideDeferrals returns the transport that a request has to use in place of r.Next.
func (h *Host) hideDeferrals(r Request) http.RoundTripper {
	if r.Route.Key != listMessages && r.Route.Key != deleteMessage {
		return r.Next
	}
	t := hidingTransport{host: h, bot: r.Client.Bot, next: r.Next}
	if !t.holds(nodesDefer) {
		return r.Next
	}
	return t
}

// hidingTransport sends the requests listMessages and deleteMessage.
type hidingTransport struct {
	host *Host
	bot  string
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t hidingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodGet {
		return rest.ListWithout(t.next, req, t.isHidden)
	}
	res, err := t.next.RoundTrip(req)
	if err != nil || res.StatusCode != http.StatusNotFound {
		return res, err
	}
	// The program may know a stub from its events, and a node may have been quicker to delete it.
	id, _ := discord.ParseSnowflake(path.Base(req.URL.Path))
	if !t.holds(func(b *fsm.Bot) bool { return b.IsStub(id) }) {
		return res, nil
	}
	_ = res.Body.Close()
	return &http.Response{StatusCode: http.StatusNoContent, Header: http.Header{}, Body: http.NoBody}, nil
}

// isHidden reports whether a message is a stub, or a node's deferral that the program hasn't made its own by answering.
func (t hidingTransport) isHidden(message gjson.Result) bool {
	flags := int(message.Get("flags").Int())
	if flags&deferral.FlagLoading == 0 && !deferral.IsStub(message.Get("content").Str, flags) {
		return false
	}
	interaction := discord.Snowflake(message.Get("interaction_metadata.id").Uint())
	if t.host.o.Backend.Wall().Sub(interaction.Time()).Milliseconds() > fsm.InteractionLife {
		return false
	}
	return t.holds(func(b *fsm.Bot) bool {
		if b.IsStub(discord.Snowflake(message.Get("id").Uint())) {
			return true
		}
		record := recordByID(b, interaction)
		return record.MayBeDeferred() && !record.Answered
	})
}

// holds reports whether the bot exists, and meets a condition.
func (t hidingTransport) holds(condition func(*fsm.Bot) bool) (met bool) {
	t.host.o.Backend.View(func(s *fsm.State) {
		b := s.Bot(t.bot)
		met = b != nil && condition(b)
	})
	return met
}

// recordByID returns the record of an interaction, or an empty one. Records are named by the token, which only the
// journal has. The search goes backwards, since most deferrals are a few seconds old.
func recordByID(b *fsm.Bot, interaction discord.Snowflake) deferral.Record {
	earliest := interaction.Time().Add(-greatestClockSkew).UnixMilli()
	first := b.RetainedFirst()
	for pos := b.LastPos; first != 0 && pos >= first; pos-- {
		e, isRetained := b.Retained(pos)
		if !isRetained {
			continue
		}
		if e.At < earliest {
			break
		}
		if e.Type == discord.EventInteractionCreate && jsonscan.ID(jsonscan.Get(e.Raw, "id")) == uint64(interaction) {
			return b.Deferral(fsm.DeferralName(jsonscan.String(jsonscan.Get(e.Raw, "token"))))
		}
	}
	return deferral.Record{}
}
