package disgobot

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/bot"
	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// recorder is an author's transport. It answers each request itself, and reports its user agent and body.
type recorder chan string

func (r recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(req.Body)
	r <- req.UserAgent() + " " + string(body)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{},
		Body: io.NopCloser(strings.NewReader("{}"))}, err
}

func TestRESTOptionsAreKept(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const agent = "DiscordBot (mine, 1)"
		roles := dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{dgo.AllowedMentionTypeRoles}}
		for want, mentions := range map[string][]rest.ConfigOpt{
			`"parse":["roles"],`:                    {rest.WithDefaultAllowedMentions(roles)},
			`"parse":["users"],"replied_user":true`: nil,
		} {
			requests := make(recorder, 10)
			tb := simbot.Start(t, func() *botnode.Bot {
				b := botnode.New()
				var kept *bot.Client
				kept, err := New(b, "", noLimiter,
					bot.WithGatewayConfigOpts(gateway.WithIntents(gateway.IntentGuilds, gateway.IntentGuildMessages)),
					bot.WithRestConfigOpts(mentions...),
					bot.WithRestClientConfigOpts(rest.WithUserAgent(agent),
						rest.WithHTTPClient(&http.Client{Transport: requests})),
					bot.WithEventListenerFunc(func(e *events.MessageCreate) {
						for _, client := range []*bot.Client{e.Client(), kept} {
							if _, err := client.Rest.CreateMessage(e.ChannelID,
								dgo.MessageCreate{Content: "@everyone"}); err != nil {
								t.Error(err)
							}
						}
					}),
				)
				if err != nil {
					t.Fatal(err)
				}
				return b
			})
			tb.Say("hello")
			tb.Wait("the author's HTTP client has sent two requests", func() bool { return len(requests) == 2 })
			for range 2 {
				if got := <-requests; !strings.HasPrefix(got, agent) || !strings.Contains(got, want) {
					t.Errorf("sent %s, want %s and %s", got, agent, want)
				}
			}
			tb.Settle()
		}
	})
}

// The simulated Discord is on a network in memory, which only the node's connections reach.
func TestHTTPClientWithoutTransportUsesTheNodes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			_, err := New(b, "", noLimiter,
				bot.WithGatewayConfigOpts(gateway.WithIntents(gateway.IntentGuilds, gateway.IntentGuildMessages)),
				bot.WithRestClientConfigOpts(rest.WithHTTPClient(&http.Client{Timeout: time.Minute})),
				bot.WithEventListenerFunc(func(e *events.MessageCreate) {
					if !e.Message.Author.Bot {
						// Expect sees a failure
						_, _ = e.Client().Rest.CreateMessage(e.ChannelID, dgo.MessageCreate{Content: "hi"})
					}
				}),
			)
			if err != nil {
				t.Fatal(err)
			}
			return b
		})
		tb.Say("hello").Expect("hi")
	})
}
