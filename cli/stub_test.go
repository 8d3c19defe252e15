package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// run runs a command line without a node.
func run(t *testing.T, stdin string, args ...string) (code int, out, errOut string) {
	return runOn(t, nil, stdin, args...)
}

func runOn(t *testing.T, host start.Host, stdin string, args ...string) (code int, out, errOut string) {
	var stdout, stderr strings.Builder
	code = Run(t.Context(), Options{
		Args: args, Stdin: strings.NewReader(stdin), Stdout: &stdout, Stderr: &stderr, LookupEnv: env(nil), Host: host,
	})
	return code, stdout.String(), stderr.String()
}

// clientHost is the Host of a command that only sends requests.
type clientHost struct {
	start.Host
	client *http.Client
}

func (h clientHost) RoundTrip(r *http.Request) (*http.Response, error) {
	return h.client.Transport.RoundTrip(r)
}

// runAgainst runs a command line on the virtual clock, against a stub of a node. With nil nobody listens.
func runAgainst(t *testing.T, node http.Handler, stdin string, args ...string) (code int, out, errOut string) {
	simtest.Run(t, func(t *testing.T) {
		host, addr := memnet.New().Host(), "127.0.0.1:1"
		if node != nil {
			addr = simtest.Serve(t, host, node)
		}
		client := clientHost{client: simtest.Client(t, host)}
		code, out, errOut = runOn(t, client, stdin, append(args, "--http", addr)...)
	})
	return code, out, errOut
}

// answering answers with a value.
func answering(v any) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { reply(w, v) }
}

func reply(w http.ResponseWriter, v any) {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v)
}

func refuse(w http.ResponseWriter, e *errs.APIError) {
	w.WriteHeader(e.Status)
	reply(w, map[string]any{"error": e})
}

// acknowledging answers as a node does to a command that has no result.
var acknowledging = answering(map[string]bool{"ok": true})

// stubAdminTokens answers about admin tokens as a node does.
func stubAdminTokens(mux *http.ServeMux) {
	mux.HandleFunc("GET /v1/admin-tokens", answering([]api.Token{
		{Name: "ops", Right: "admin", CreatedMS: 1}, {Name: "ci", Right: "operator", CreatedMS: 1, ExpiresMS: 2},
	}))
	mux.HandleFunc("POST /v1/admin-tokens", func(w http.ResponseWriter, r *http.Request) {
		var b struct {
			Name  string `json:"name"`
			Right string `json:"right"`
			TTL   int    `json:"ttl_s"`
		}
		_ = json.NewDecoder(r.Body).Decode(&b)
		reply(w, api.Token{Name: b.Name, Right: b.Right, ExpiresMS: int64(b.TTL), Token: "bnadmin." + b.Name + ".abc"})
	})
	mux.HandleFunc("DELETE /v1/admin-tokens/ci", acknowledging)
}

// stubBotToken answers about the bot's token as a node does: it takes one alone.
func stubBotToken(mux *http.ServeMux) {
	mux.HandleFunc("GET /v1/bot-token", answering(api.BotToken{
		Bot: "default", Sealed: true, Revision: 3, Epoch: 2, Uses: "sealed", Differs: true,
	}))
	mux.HandleFunc("POST /v1/bot-token", func(w http.ResponseWriter, r *http.Request) {
		var b struct {
			Token string `json:"token"`
		}
		if _ = json.NewDecoder(r.Body).Decode(&b); b.Token != secret {
			http.Error(w, "another token", http.StatusTeapot)
			return
		}
		acknowledging(w, r)
	})
	mux.HandleFunc("DELETE /v1/bot-token", acknowledging)
}

// stubClientKeys answers about client keys as a node does.
func stubClientKeys(mux *http.ServeMux) {
	mux.HandleFunc("GET /v1/client-keys", answering([]api.ClientKey{
		{Bot: "default", Name: "web", Rights: []string{"events", "rest"}, CreatedMS: 1, Sessions: 2},
	}))
	mux.HandleFunc("POST /v1/client-keys", func(w http.ResponseWriter, r *http.Request) {
		var b struct {
			Name   string   `json:"name"`
			Rights []string `json:"rights"`
		}
		_ = json.NewDecoder(r.Body).Decode(&b)
		switch {
		case b.Name == "web":
			refuse(w, &errs.APIError{Status: 412, Code: "conflict",
				Message: "conflict: there is a client key of that name", Hint: "`botnode client-key revoke web` first"})
		case slices.Contains(b.Rights, "write"):
			refuse(w, &errs.APIError{Status: 400, Code: "bad_request", Message: "bad request: rights write",
				Hint: "valid rights: events, rest, read, catchup"})
		default:
			reply(w, api.ClientKey{Bot: "default", Name: b.Name, Rights: b.Rights, Key: "MTIz.client.abc"})
		}
	})
	mux.HandleFunc("DELETE /v1/client-keys/web", acknowledging)
	mux.HandleFunc("DELETE /v1/client-keys/ghost", func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, &errs.APIError{Status: 404, Code: "not_found", Message: `not found: client key "ghost"`})
	})
}

// stubManual answers what is asked of shards that are connected by hand, by the
// rules of package admin and with what a node would refuse.
func stubManual(mux *http.ServeMux) {
	mux.HandleFunc("POST /v1/shards/{id}/disconnect", func(w http.ResponseWriter, r *http.Request) {
		out := api.Resume{
			Schema: 1, ClusterID: "c1", Bot: "default", UserID: "9", Total: 2, SessionID: "abc",
			ResumeURL: "wss://resume", Seq: 41, Guilds: 1, Intents: 513,
		}
		switch r.PathValue("id") {
		case "0":
		case "1":
			out.Shard, out.Undone, out.UndoneEvents = 1, 2, []api.UndoneEvent{{Pos: 7, Seq: 40, Type: "MESSAGE_CREATE",
				Handlers: []string{"ping"}}}
		default:
			refuse(w, &errs.APIError{Status: 404, Code: "unknown_shard", Message: "no such shard: 9",
				Hint: "`botnode shard list` shows the shards"})
			return
		}
		reply(w, out)
	})
	mux.HandleFunc("GET /v1/shards/0/state", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintln(w, `{"t":"GUILD_CREATE","d":{"id":"8","name":"A & B"}}`)
	})
	mux.HandleFunc("POST /v1/shards/0/state", answering(nil))
	mux.HandleFunc("POST /v1/shards/{id}/connect", func(w http.ResponseWriter, r *http.Request) {
		var req api.ConnectRequest
		_ = json.NewDecoder(r.Body).Decode(&req)
		refused := func(message, hint string) {
			refuse(w, &errs.APIError{Status: 409, Code: "refused", Message: "refused: " + message, Hint: hint})
		}
		seq := int64(41)
		switch {
		case r.PathValue("id") == "1":
			refused("shard 1 is connected", "`botnode shard move 1 --to ID` moves it")
		case r.PathValue("id") != "0":
			refuse(w, &errs.APIError{Status: 404, Code: "unknown_shard",
				Message: "no such shard: 9 (the shard count is 2)"})
		case req.Resume != nil && req.Resume.Bot != "default":
			refused(fmt.Sprintf("the resume data is for bot %q, not %q", req.Resume.Bot, "default"), "")
		case req.Resume != nil && req.Of != 0 && req.Of != req.Resume.Total:
			refused(fmt.Sprintf("the session is of a bot with %d shards in all, not %d", req.Resume.Total, req.Of), "")
		case req.Resume == nil && req.Of > 2:
			reply(w, api.Shard{Bot: "default", Total: req.Of, State: "connecting", Owner: req.To})
		default:
			reply(w, api.Shard{Bot: "default", Total: 2, State: "ready", Owner: "mike", Seq: seq, Guilds: 1})
		}
	})
}
