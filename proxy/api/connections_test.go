package api

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// allEncodings is what aiohttp accepts with all its extras. undici accepts a part of it.
const allEncodings = "gzip, deflate, br, zstd"

func TestCompressedRefusalsPauseTheirRoute(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st, srv := onSim(t, sim.Options{Compress: true, Latency: -1})
		channel := srv.TextChannels(srv.GuildIDs()[0])[0]
		if err := srv.Deny(sim.BotID, channel, sim.SendMessages); err != nil {
			t.Fatal(err)
		}
		path := fmt.Sprintf("/api/v10/channels/%d/messages", channel)
		for range 30 {
			g := st.do("POST", path, `{"content":"x"}`, "Accept-Encoding", allEncodings)
			if gjson.Get(g.text, "code").Int() != 50013 || g.header.Get("Content-Encoding") != "" {
				t.Errorf("the answer is %q with %v", g.text, g.header)
			}
		}
		if sent := len(srv.Ledger().Requests()); sent != rest.PauseAfter {
			t.Errorf("%d of 30 requests were sent, want %d", sent, rest.PauseAfter)
		}
	})
}

func TestDiscordIsAskedOnlyForAnEncodingThatTheNodeReads(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		st := onHandler(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, r.Header.Get("Accept-Encoding"))
		})
		for _, accepted := range []string{allEncodings, "br", "identity"} {
			if g := st.do("GET", "/api/v10/users/@me", nil, "Accept-Encoding", accepted); g.text != "gzip" {
				t.Errorf("for a client that accepts %s, Discord is asked for %q", accepted, g.text)
			}
		}
	})
}

// The connection is dropped after Discord has got the request, so each repeat would act again unless it has a nonce.
func TestWhatIsRepeatedAfterADroppedConnection(t *testing.T) {
	for name, tt := range map[string]struct {
		method, path string
		header       []string
		sent, status int
	}{
		"a message":               {"POST", "/channels/1/messages", nil, 2, 200},
		"a role of a member":      {"PUT", "/guilds/1/members/2/roles/3", nil, 2, 200},
		"an edit":                 {"PATCH", "/channels/1/messages/2", nil, 1, 502},
		"a channel":               {"POST", "/guilds/1/channels", nil, 1, 502},
		"a key for the transport": {"POST", "/guilds/1/channels", []string{"Idempotency-Key", "k"}, 1, 502},
		"a prefixed key for it":   {"POST", "/guilds/1/channels", []string{"X-Idempotency-Key", "k"}, 1, 502},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			network, bodies := memnet.New(), make(chan string, 10)
			api := simtest.Serve(t, network.HostOn(0), http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					return
				}
				body, _ := io.ReadAll(r.Body)
				bodies <- string(body)
				if len(bodies) == 1 {
					network.DropStreams([]int{0}, []int{1})
				}
			}))
			st := serve(t, newNode(t, network.HostOn(1), "http://"+api+"/api/v10"))
			st.do("GET", "/api/v10/users/@me", nil) // opens the connection
			begun := time.Now()
			g := st.do(tt.method, "/api/v10"+tt.path, `{"content":"x"}`, tt.header...)
			if took := time.Since(begun); g.status != tt.status || len(bodies) != tt.sent || took > 8*time.Second {
				t.Fatalf("status %d after %v and %d requests", g.status, took, len(bodies))
			}
			if strings.HasSuffix(tt.path, "/messages") {
				first, second := <-bodies, <-bodies
				if first != second || !gjson.Get(first, "enforce_nonce").Bool() {
					t.Errorf("it was sent as %s and as %s", first, second)
				}
			}
		})
	}
}
