package restclient

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
)

// lastRequest is a transport that keeps its last request, and answers with an empty thread.
type lastRequest struct {
	header http.Header
	body   string
}

func (l *lastRequest) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(req.Body)
	l.header, l.body = req.Header, string(body)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"type":11}`))}, err
}

const testAPI = "http://127.0.0.1/api/v10"

func sent[T any](_ T, err error) error { return err }

// messageCalls returns every call of disgo that sends text. own is the message's AllowedMentions.
func messageCalls(api disgorest.Rest, text string, own *dgo.AllowedMentions) map[string]func() error {
	create := dgo.MessageCreate{Content: text, AllowedMentions: own}
	update := dgo.MessageUpdate{Content: &text, AllowedMentions: own}
	components := []dgo.LayoutComponent{dgo.NewContainer(dgo.NewTextDisplay(text))}
	withFile := func() dgo.MessageCreate { return create.AddFile("a.txt", "", strings.NewReader("the file")) }
	answer := func(kind dgo.InteractionResponseType, data dgo.InteractionResponseData) error {
		return api.CreateInteractionResponse(1, "t", dgo.InteractionResponse{Type: kind, Data: data})
	}
	return map[string]func() error{
		"message":           func() error { return sent(api.CreateMessage(1, create)) },
		"message with file": func() error { return sent(api.CreateMessage(1, withFile())) },
		"edit":              func() error { return sent(api.UpdateMessage(1, 2, update)) },
		"edit of components": func() error {
			return sent(api.UpdateMessage(1, 2, dgo.MessageUpdate{Components: &components, AllowedMentions: own}))
		},
		"post": func() error {
			return sent(api.CreatePostInThreadChannel(1, dgo.ThreadChannelPostCreate{Message: create}))
		},
		"post with file": func() error {
			return sent(api.CreatePostInThreadChannel(1, dgo.ThreadChannelPostCreate{Message: withFile()}))
		},
		"answer":           func() error { return answer(dgo.InteractionResponseTypeCreateMessage, create) },
		"answer with file": func() error { return answer(dgo.InteractionResponseTypeCreateMessage, withFile()) },
		"update":           func() error { return answer(dgo.InteractionResponseTypeUpdateMessage, update) },
		"edit of answer":   func() error { return sent(api.UpdateInteractionResponse(1, "t", update)) },
		"follow-up":        func() error { return sent(api.CreateFollowupMessage(1, "t", create)) },
		"webhook": func() error {
			m := dgo.WebhookMessageCreate{Content: text, AllowedMentions: own}
			return sent(api.CreateWebhookMessage(1, "t", m, disgorest.CreateWebhookMessageParams{Wait: true}))
		},
		"own form": func() error {
			payload, _ := json.Marshal(map[string]any{"content": text, "allowed_mentions": own})
			return api.Do(disgorest.CreateMessage.Compile(nil, 1), url.Values{"payload_json": {string(payload)}}, nil)
		},
		"own body": func() error {
			body := map[string]any{"content": text, "allowed_mentions": own}
			return api.Do(disgorest.CreateMessage.Compile(nil, 1), body, nil)
		},
	}
}

func TestEveryMessageSaysWhomItPings(t *testing.T) {
	t.Parallel()
	roles := &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{dgo.AllowedMentionTypeRoles}}
	const onlyRoles = `{"parse":["roles"],"roles":null,"users":null,"replied_user":false}`
	for _, tt := range []struct {
		text     string
		bot, own *dgo.AllowedMentions
		want     string
		told     int
	}{
		{"hi <@5>", nil, nil, usersOnly, 0},
		{"hi @everyone", nil, nil, usersOnly, 1},
		{"hi @here", nil, nil, usersOnly, 1},
		{"hi <@&5>", nil, nil, usersOnly, 1},
		{"hi @everyone", roles, nil, onlyRoles, 0},
		{"hi @everyone", nil, roles, onlyRoles, 0},
		{"hi @everyone", &dgo.AllowedMentions{}, roles, onlyRoles, 0},
	} {
		for name := range messageCalls(nil, "", nil) {
			last, told := &lastRequest{}, 0
			api := New(NewMentions(tt.bot, func() { told++ }).Wrap(last), testAPI)
			for range 2 {
				if err := messageCalls(api, tt.text, tt.own)[name](); err != nil {
					t.Fatalf("%s: %v", name, err)
				}
			}
			if !strings.Contains(last.body, `"allowed_mentions":`+tt.want) ||
				strings.Count(last.body, "allowed_mentions") != 1 {
				t.Errorf("%s sends %s, want %s", name, last.body, tt.want)
			}
			if told != tt.told || strings.HasSuffix(name, "file") != strings.Contains(last.body, "\r\nthe file\r\n") {
				t.Errorf("%s of %q: told %d times, want %d; sent %s", name, tt.text, told, tt.told, last.body)
			}
		}
	}
}

func TestOtherRequestsGetNoMentions(t *testing.T) {
	t.Parallel()
	last, flags := &lastRequest{}, dgo.MessageFlagSuppressEmbeds
	api := New(NewMentions(nil, nil).Wrap(last), testAPI)
	modal := dgo.ModalCreate{CustomID: "m", Components: []dgo.LayoutComponent{dgo.NewTextDisplay("x")}}
	for name, call := range map[string]func() error{
		"flags":  func() error { return sent(api.UpdateMessage(1, 2, dgo.MessageUpdate{Flags: &flags})) },
		"thread": func() error { return sent(api.CreateThread(1, dgo.GuildPublicThreadCreate{Name: "t"})) },
		"modal": func() error {
			return api.CreateInteractionResponse(1, "t",
				dgo.InteractionResponse{Type: dgo.InteractionResponseTypeModal, Data: modal})
		},
	} {
		if err := call(); err != nil || strings.Contains(last.body, "allowed_mentions") {
			t.Errorf("%s: %v, sent %s", name, err, last.body)
		}
	}
}

// The node's transport tells the bot's token from a user's, so it has to see a user's.
func TestBearerTokenIsKept(t *testing.T) {
	t.Parallel()
	last := &lastRequest{}
	turn := &RunClient{
		Context: t.Context(), BeforeRequest: func() error { return nil },
		Transport: func() (http.RoundTripper, string, error) { return last, testAPI, nil },
	}
	inTurn, err := turn.REST()
	if err != nil {
		t.Fatal(err)
	}
	for _, api := range []disgorest.Rest{inTurn, New(last, testAPI)} {
		err := sent(api.GetCurrentUser("abc"))
		if got := last.header.Get("Authorization"); err != nil || got != "Bearer abc" {
			t.Errorf("authorized by %q: %v", got, err)
		}
	}
}

// FuzzMentions: JSON stays JSON, and a second pass changes nothing.
func FuzzMentions(f *testing.F) {
	f.Add([]byte(`{"content":"@here","allowed_mentions":null}`))
	f.Add([]byte(`{"type":4,"data":{"components":[{"content":"<@&1>"}],"allowed_mentions":` + placeholder + `}}`))
	f.Add([]byte(`{"data":[1]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		m := NewMentions(nil, func() {})
		for _, edit := range []func([]byte) []byte{m.inMessage, m.inAnswer} {
			once := edit(body)
			if json.Valid(body) && (!json.Valid(once) || !bytes.Equal(edit(once), once)) {
				t.Errorf("%s became %s, then %s", body, once, edit(once))
			}
		}
	})
}
