package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// start starts a server that ends with the test.
func start(t *testing.T, o ServerOptions) *Server {
	t.Helper()
	o.Addr = "127.0.0.1:0"
	s, err := NewServer(o)
	must(t, err)
	s.Start()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		must(t, s.Stop(ctx))
		http.DefaultClient.CloseIdleConnections()
	})
	return s
}

// serve is start for a test that needs only the address.
func serve(t *testing.T, o ServerOptions) string { return "http://" + start(t, o).Addr() }

// serveFake serves a new fake, and returns it with a client.
func serveFake(t *testing.T) (*fake, *api.Client) {
	f := newFake(t)
	return f, &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()})}
}

// serveInMemory starts a server for a test on the virtual clock, and returns the host to dial from.
func serveInMemory(t *testing.T, o ServerOptions) (*Server, *memnet.Host) {
	host := memnet.New().Host()
	o.Listener = simtest.Listen(t, host)
	return start(t, o), host
}

// answer is a response that was read.
type answer struct {
	status int
	header http.Header
	body   string
}

func ask(t *testing.T, method, url, body string, header ...string) answer {
	t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	must(t, err)
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	req.Host = req.Header.Get("Host")
	res, err := http.DefaultClient.Do(req)
	must(t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	must(t, err)
	return answer{res.StatusCode, res.Header, string(b)}
}

// TestRoutes asks every route once: what it answers, and what the backend was
// asked.
func TestRoutes(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	addDeadLetters(t, f, 3)
	f.apply(&fsm.InitCA{Node: "mike", Authority: fsm.Authority{Epoch: 1, Cert: []byte("c")}}, &fsm.PutJoinToken{Rev: 1, Token: fsm.JoinToken{ID: "t1-1", Expires: 5}, Now: 1})
	withFunctions(f)
	base := serve(t, ServerOptions{Backend: f.backend()})
	for _, tt := range []struct {
		request, body string
		status        int
		want          string // part of the answer
		call          string // what the backend was asked last
	}{
		{"GET /v1/status", "", 200, `"schema":1`, "status"},
		{"GET /v1/status?bot=nope", "", 404, `"code":"unknown_bot"`, "status"},
		{"GET /v1/overview", "", 200, `"status":{"schema":1,`, "status"},
		{"GET /v1/session", "", 200, `{"right":"admin","token":false}`, ""},
		{"GET /v1/nodes", "", 200, `[{"id":"mike"`, "status"},
		{"GET /v1/nodes/mike", "", 200, `{"id":"mike"`, "status"},
		{"GET /v1/nodes/joe", "", 404, `"code":"unknown_node"`, "status"},
		{"GET /v1/shards", "", 200, `[{"bot":"default","id":0`, "status"},
		{"GET /v1/shards/0", "", 200, `{"bot":"default","id":0`, "status"},
		{"GET /v1/shards/9", "", 404, `"code":"unknown_shard"`, "status"},
		{"GET /v1/bots", "", 200, `[{"name":"default"`, "status"},
		{"GET /v1/digest", "", 200, `{"applied_index":`, ""},
		{"GET /v1/examine", "", 200, `[{"id":"joe","clock_ahead_ms":0,"clock_within_ms":0,"sync_ms":2`, ""},
		{"GET /v1/snapshot", "", 200, "SNAPSHOT", "snapshot"},
		{"GET /v1/snapshot?occasion=deploy", "", 200, "", "snapshot for deploy"},
		{"GET /v1/snapshot?occasion=scheduled", "", 400, "invalid occasion", "sync"},
		{"GET /v1/backups", "", 200, `"cluster_id":"c1"`, "backups"},
		{"GET /v1/backups/x", "", 200, "", "copy x"},
		{"POST /v1/backups", "", 200, `"name":"kept"`, "keep for manual"},
		{"POST /v1/backups?occasion=x", "", 400, "invalid occasion", ""},
		{"POST /v1/backups/x/downloaded", "", 200, `"ok":true`, "downloaded x"},
		{"GET /v1/why?user=1&since=1h", "", 404, "keep the event records", ""},
		{"GET /v1/why?user=alice", "", 400, "invalid user id", ""},
		{"GET /v1/why?user_id=1", "", 400, "valid parameters: user, guild", ""},
		{"GET /v1/cache/search?name=x", "", 400, "valid parameters: q", ""},
		{"GET /v1/why?failed=maybe", "", 400, "must be true or false", ""},
		{"GET /v1/debug/bundle", "", 404, `"code":"not_found"`, ""},
		{"GET /v1/debug/pprof/goroutine?debug=2", "", 200, "goroutine ", ""},
		{"GET /v1/cache/guilds/" + testGuild, "", 200, `"future":{"x":1}`, ""},
		{"GET /v1/cache/guilds/" + testGuild, "", 200, `"G <&>"`, ""},
		{"GET /v1/cache/guilds/1", "", 404, `"code":"not_found"`, ""},
		{"GET /v1/cache/guilds/x", "", 400, `"code":"bad_request"`, ""},
		{"GET /v1/cache/guilds/" + testGuild + "/channels", "", 200, `[{"id":"100000000000000002"`, ""},
		{"GET /v1/cache/guilds/" + testGuild + "/roles", "", 200, `@everyone`, ""},
		{"GET /v1/cache/guilds/" + testGuild + "/members", "", 200, `"username":"joe"`, ""},
		{"GET /v1/cache/guilds/" + testGuild + "/emojis", "", 200, "[]", ""},
		{"GET /v1/cache/guilds/" + testGuild + "/voice_states", "", 200, "[]", ""},
		{"GET /v1/cache/guilds/" + testGuild + "/threads", "", 200, "[]", ""},
		{"GET /v1/cache/guilds/" + testGuild + "/users", "", 404, `"code":"not_found"`, ""},
		{"GET /v1/cache/guilds/1/roles", "", 404, `"code":"not_found"`, ""},
		{"GET /v1/cache/users/100000000000000004", "", 200, `"username":"joe"`, ""},
		{"GET /v1/cache/stats", "", 200, `"kind":"channels","policy":"on","count":2`, ""},
		{"PUT /v1/kv/a/b", `{"n":1}`, 200, `"version":1`, "kv a/b"},
		{"GET /v1/kv/a/b", "", 200, `{"key":"a/b","value":{"n":1},"version":1}`, ""},
		{"GET /v1/kv/zz", "", 404, `"code":"not_found"`, ""},
		{"GET /v1/kv?prefix=a", "", 200, `[{"key":"a/b"`, ""},
		{"GET /v1/kv?limit=x", "", 400, `"code":"bad_request"`, ""},
		{"DELETE /v1/kv/a/b", "", 200, `"key":"a/b"`, "kv a/b"},
		{"GET /v1/config", "", 200, `"revision":1,"config":{"api":`, ""},
		{"PUT /v1/config", `{"revision":1,"config":{"intents":1}}`, 200, `"revision":2`, "configure default 1"},
		{"PUT /v1/config", `{"config":{"intents":1}}`, 400, `"code":"bad_request"`, ""},
		{"PUT /v1/config", `nope`, 400, `"code":"bad_request"`, ""},
		{"GET /v1/dead-letters", "", 200, `[{"pos":2,`, ""},
		{"GET /v1/dead-letters/groups", "", 200, `"cause":"out of paper; out of ink","count":2`, ""},
		{"GET /v1/dead-letters/groups?guild=x", "", 400, "invalid guild id", ""},
		{"GET /v1/dead-letters/3", "", 200, `"payload":{"id":"1"}`, ""},
		{"GET /v1/dead-letters/1", "", 404, `"code":"not_found"`, ""},
		{"POST /v1/dead-letters/retry?group=none", "", 200, `{"done":0}`, "sync"},
		{"POST /v1/dead-letters/drop?group=", "", 400, "group is empty", ""},
		{"GET /v1/series?span=day&handler=ban", "", 200, `"step_ms":5`, "series default ban 24h0m0s"},
		{"GET /v1/series?span=week", "", 400, "must be hour or day", ""},
		{"GET /v1/errors?bot=default", "", 200, "[]", ""},
		{"GET /v1/errors?handler=none", "", 200, "[]", ""},
		{"GET /v1/schedules", "", 200, "[]", ""},
		{"GET /v1/guilds/5", "", 404, "not in guild 5", ""},
		{"GET /v1/cache/search?q=joe", "", 200, `"name":"joe"`, ""},
		{"POST /v1/dead-letters/4/retry", "", 200, `"ok":true`, "dead default 4 true"},
		{"POST /v1/dead-letters/3/drop", "", 200, `"ok":true`, "dead default 3 false"},
		{"DELETE /v1/dead-letters/2", "", 200, `"ok":true`, "dead default 2 false"},
		{"DELETE /v1/dead-letters/2", "", 404, `"code":"not_found"`, "dead default 2 false"},
		{"POST /v1/dead-letters/x/drop", "", 400, `"code":"bad_request"`, ""},
		{"PUT /v1/kv/botnode/timer/unban/a/b?expires_ms=4000000000000", `{"guild_id":"5","value":{"n":1}}`, 200, `"version":`, "kv botnode/timer/unban/a/b"},
		{"GET /v1/kv?prefix=b", "", 200, `[{"key":"botnode/timer/unban/a/b"`, ""},
		{"GET /v1/kv?prefix=b&timers=false", "", 200, `[]`, ""},
		{"GET /v1/kv?timers=maybe", "", 400, `"code":"bad_request"`, ""},
		{"GET /v1/timers", "", 200, `[{"bot":"default","function":"unban","key":"a/b","due_ms":4000000000000,"guild_id":"5","value":{"n":1}}]`, ""},
		{"GET /v1/timers?function=remind", "", 200, "[]", ""},
		{"GET /v1/timers?function=unbann", "", 404, `did you mean \"unban\"?`, ""},
		{"GET /v1/timers?cursor=x", "", 400, `"code":"bad_request"`, ""},
		{"GET /v1/timers/unban/a%2Fb", "", 200, `{"bot":"default","function":"unban","key":"a/b"`, ""},
		{"GET /v1/timers/unban/c", "", 404, `no pending timer \"c\" for function unban`, ""},
		{"POST /v1/timers/unban/a%2Fb/run", "", 200, `"ok":true`, "kv botnode/timer/unban/a/b"},
		{"POST /v1/timers/unban/a%2Fb/run", "", 404, "it may have fired or been cancelled", "sync"},
		{"DELETE /v1/timers/unban/a%2Fb", "", 404, "it may have fired or been cancelled", "sync"},
		{"PUT /v1/kv/botnode/timer/lottery/1?expires_ms=5", `7`, 200, `"version":`, "kv botnode/timer/lottery/1"},
		{"POST /v1/timers/lottery/1/run", "", 409, "function lottery is not registered", "sync"},
		{"DELETE /v1/timers/lottery/1", "", 200, `"ok":true`, "kv botnode/timer/lottery/1"},
		{"GET /v1/worker", "", 404, "bot default has no worker", "status"},
		{"POST /v1/worker/restart", "", 404, "bot default has no worker", "sync"},
		{"POST /v1/worker/stop", "", 404, "bot default has no worker", "sync"},
		{"POST /v1/worker/stop", `{"notice":" "}`, 400, "the notice must have some text", ""},
		{"POST /v1/worker/resume", "", 404, "bot default has no worker", "sync"},
		{"DELETE /v1/worker/lingering", "", 404, "bot default has no worker", "sync"},
		{"DELETE /v1/worker", "", 404, "bot default has no worker", "sync"},
		{"GET /v1/releases", "", 200, `"releases":[]`, ""},
		{"GET /v1/releases/sums", "", 403, "--right admin --out ops-token", ""},
		{"POST /v1/releases", "", 403, "--right deploy", ""},
		{"POST /v1/releases/rollback", "", 403, "--right deploy", ""},
		{"POST /v1/exec", `{"command":["true"]}`, 403, "--right deploy", ""},
		{"POST /v1/exec/joe/1/input", "{}", 403, "--right deploy", ""},
		{"GET /v1/exec/joe/1/output", "", 403, "--right deploy", ""},
		{"DELETE /v1/exec/joe/1", "", 403, "--right deploy", ""},
		{"GET /v1/logs?grep=(", "", 400, "grep", ""},
		{"GET /v1/env", "", 200, `"variables":[]`, "sync"},
		{"POST /v1/env", `{"set":{"A":"1"}}`, 403, "--right deploy", ""},
		{"POST /v1/env/marks", `{}`, 400, "must have plain or hide", ""},
		{"POST /v1/alert-webhook", `{"url":"off"}`, 200, `"ok":true`, "SetAlertWebhook"},
		{"POST /v1/alert-webhook", `{"url":"nowhere"}`, 400, "expected a URL", ""},
		{"POST /v1/heartbeat-url", `{"url":"http://127.0.0.1:3001/api/push/x"}`, 200, `"ok":true`, "SetHeartbeat"},
		{"POST /v1/heartbeat-url", `{"url":"nowhere"}`, 400, "expected one http or https URL", ""},
		{"DELETE /v1/heartbeat-url", "", 200, `"ok":true`, "SetHeartbeat"},
		{"DELETE /v1/alert-webhook", "", 200, `"ok":true`, "SetAlertWebhook"},
		{"GET /v1/files/sums", "", 403, "--right deploy", ""},
		{"POST /v1/files", "", 403, "--right deploy", ""},
		{"GET /v1/files", "", 200, `"files":[]`, "sync"},
		{"GET /v1/files/archive?path=x", "", 404, "`botnode files list`", "sync"},
		{"POST /v1/program/trial", `{"build":"b","for_ms":1}`, 200, "", "PutTrial"},
		{"GET /v1/files/history", "", 200, `"now_ms":5`, ""},
		{"GET /v1/files/history/archive", "", 400, "either at_ms or before_release", ""},
		{"GET /v1/files/history/archive?at_ms=1&before_release=1", "", 400, "either at_ms or before_release", ""},
		{"GET /v1/files/history/archive?at_ms=soon", "", 400, "at_ms must be", ""},
		{"GET /v1/files/history/archive?at_ms=1&path=x", "", 404, "`botnode files list`", ""},
		{"POST /v1/files/accept-loss", `{"revision":0}`, 409, "no loss to accept", "ResetFiles"},
		{"POST /v1/files/add", `{"paths":[]}`, 400, "must have paths", ""},
		{"POST /v1/files/add", `{"paths":["../x"]}`, 400, "not a path inside", ""},
		{"POST /v1/files/add", `{"paths":["data"]}`, 409, "no node has the bot's command", "sync"},
		{"POST /v1/files/remove", `{"paths":["data"]}`, 404, "`botnode files list`", "sync"},
		{"POST /v1/files/forget", "", 400, "must have the revision", ""},
		{"POST /v1/files/forget", `{"revision":0}`, 200, `"ok":true`, "ResetFiles"},
		{"POST /v1/files/forget", `{"revision":0}`, 412, "changed meanwhile", "ResetFiles"},
		{"POST /v1/admin-tokens", `{"name":"ci","right":"deploy"}`, 409, "--right admin --out ops-token", "sync"},
		{"GET /v1/client-keys", "", 200, "[]", ""},
		{"POST /v1/client-keys", `{"name":"web"}`, 200, `"rights":["events","rest"],"created_ms":0,"sessions":0,"key":"MTIz.client.`, "PutClientKey"},
		{"POST /v1/client-keys", `{"name":"r","rights":["events"," read"]}`, 200, `"rights":["events","read"]`, "PutClientKey"},
		{"POST /v1/client-keys", `{"name":"w","rights":["write"]}`, 400,
			`valid rights: events, rest, read, catchup, defer`, ""},
		{"POST /v1/client-keys", `{"name":"a b"}`, 400, `invalid name`, ""},
		{"POST /v1/client-keys", `{"name":".."}`, 400, `invalid name`, ""},
		{"POST /v1/client-keys", `{}`, 400, `invalid name`, ""},
		{"POST /v1/client-keys", `{"name":"r","right":["read"]}`, 400, `unknown field \"right\": did you mean \"rights\"?","hint":"valid fields: name, rights"`, ""},
		{"POST /v1/admin-tokens", `{"name":"ci","right":"read","ttl":60}`, 400, `did you mean \"ttl_s\"`, ""},
		{"POST /v1/join-tokens", `{"TTL":60}`, 400, `did you mean \"ttl_s\"`, ""},
		{"POST /v1/join-tokens", `{"TTL_S":60}`, 200, `"id":"t1"`, "create join token 1m0s"},
		{"POST /v1/join-tokens", `[60]`, 400, `must be a JSON object`, ""},
		{"POST /v1/shards/0/move", `{"to":"x","pin":true}`, 400, `valid fields: to, release`, ""},
		{"PUT /v1/config", `{"revision":1,"config":{"intents":1},"bots":1}`, 400, `did you mean \"bot\"`, ""},
		{"POST /v1/bot-token", `{"tokens":"x"}`, 400, `did you mean \"token\"`, ""},
		{"POST /v1/join", `{"peer":"a:1","tocken":"t"}`, 400, `did you mean \"token\"`, ""},
		{"GET /v1/client-keys", "", 200, `{"bot":"default","name":"r","rights":["events","read"],"created_ms":`, ""},
		{"POST /v1/client-keys", `{"name":"r"}`, 412, "`botnode client-key revoke r` first", "sync"},
		{"DELETE /v1/client-keys/web", "", 200, `"ok":true`, "DropClientKey"},
		{"DELETE /v1/client-keys/web", "", 404, "`botnode client-key list` shows the keys", "sync"},
		{"POST /v1/init", "", 200, `"cluster_id":"c1","made":true`, "init"},
		{"POST /v1/join", `{"peer":"a:1"}`, 200, `"cluster_id":"c1"`, "join a:1"},
		{"POST /v1/join", `{"peer":"a:1","token":"t"}`, 200, `"cluster_id":"c1"`, "join a:1 with t"},
		{"GET /v1/join-tokens", "", 200, `[{"id":"t1-1","expires_ms":5,"used":0}]`, ""},
		{"POST /v1/join-tokens", `{}`, 200, `"token":"the-token"`, "create join token 1h0m0s"},
		{"POST /v1/join-tokens", `{"ttl_s":60}`, 200, `"id":"t1"`, "create join token 1m0s"},
		{"POST /v1/join-tokens", `{"ttl_s":-1}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/join-tokens", `{"ttl_s":99999999}`, 400, `1 second to 30 days`, ""},
		{"DELETE /v1/join-tokens/t1-1", "", 200, `"ok":true`, "DropJoinToken"},
		{"DELETE /v1/join-tokens/t1-1", "", 404, "`botnode join-token list` shows the tokens", "sync"},
		{"GET /v1/admin-tokens", "", 200, "[]", ""},
		{"POST /v1/admin-tokens", `{"name":"ci","right":"operator","ttl_s":60}`, 409, "the first admin token must have the admin right", "PutAdminToken"},
		{"POST /v1/admin-tokens", `{"name":"ci","right":"all"}`, 400, `valid rights: read, operator, admin`, ""},
		{"POST /v1/admin-tokens", `{"name":"c i","right":"read"}`, 400, `invalid name`, ""},
		{"POST /v1/admin-tokens", `{"name":"ci","right":"read","ttl_s":-1}`, 400, `"code":"bad_request"`, ""},
		{"DELETE /v1/admin-tokens/ci", "", 404, "`botnode admin-token list` shows the tokens", "sync"},
		{"GET /v1/bot-token", "", 200, `{"bot":"default","sealed":true,"revision":2,"epoch":1,"uses":"sealed"}`, ""},
		{"POST /v1/bot-token", `{"token":" Bot abc "}`, 200, `"ok":true`, "bot token of default: abc"},
		{"DELETE /v1/bot-token", "", 200, `"ok":true`, "drop token of default"},
		{"GET /v1/tls", "", 200, `"enabled":true,"epoch":1,"next":0,"authorities":[],"members":[{"id":"joe"`, ""},
		{"POST /v1/tls/rotate", "", 200, `"ok":true`, "rotate"},
		{"GET /v1/tls/backup-key", "", 200, `{"key":"the-key"}`, "backup key"},
		{"POST /v1/join", `{}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/restore/origin", `{"cluster":"c2","addrs":["127.0.0.1:1"]}`, 200, `{"addr":"127.0.0.1:1"}`, ""},
		{"POST /v1/restore?hold=maybe", "", 400, "must be true or false", ""},
		{"POST /v1/forget", `{}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/forget", `{"user":"ann"}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/release", "", 200, `{"was":""}`, "sync"},
		{"POST /v1/upgrade/finalize", "", 200, `"rules"`, "finalize"},
		{"POST /v1/bots", `{"name":"music"}`, 200, `"ok":true`, "add bot music"},
		{"POST /v1/bots", `{}`, 400, "must name a bot", ""},
		{"DELETE /v1/bots/a%2Fb", "", 200, `"ok":true`, "remove bot a/b"},
		{"POST /v1/leave", "", 200, `"ok":true`, "leave"},
		{"POST /v1/nodes/joe/drain", "", 200, `"ok":true`, "drain joe true"},
		{"DELETE /v1/nodes/joe/drain", "", 200, `"ok":true`, "drain joe false"},
		{"POST /v1/nodes/joe/outdated", "", 200, `"ok":true`, "outdated joe true"},
		{"DELETE /v1/nodes/joe/outdated", "", 200, `"ok":true`, "outdated joe false"},
		{"DELETE /v1/nodes/joe", "", 200, `"ok":true`, "remove joe false"},
		{"DELETE /v1/nodes/joe?force=true", "", 200, `"ok":true`, "remove joe true"},
		{"POST /v1/nodes/joe/promote", "", 200, `"ok":true`, "voter joe true"},
		{"POST /v1/nodes/joe/demote", "", 200, `"ok":true`, "voter joe false"},
		{"POST /v1/leader/transfer", "", 200, `"ok":true`, `transfer ""`},
		{"POST /v1/leader/transfer", `{"to":"joe"}`, 200, `"ok":true`, `transfer "joe"`},
		{"POST /v1/shards/3/move", `{"to":"joe"}`, 200, `"ok":true`, "move default/3 to joe"},
		{"POST /v1/shards/x/move", `{"to":"joe"}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/shards/3/move", ``, 400, `"code":"bad_request"`, ""},
		{"POST /v1/shards/3/move", `{"release":true}`, 200, `"ok":true`, "move default/3 to "},
		{"POST /v1/shards/3/move", `{"release":true,"to":"joe"}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/leader/transfer", `{"release":true}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/takeover", `{"release":true}`, 200, `"ok":true`, "takeover default to "},
		{"POST /v1/takeover", `{"to":"joe"}`, 200, `"ok":true`, "takeover default to joe"},
		{"POST /v1/shards/3/renew", "", 200, `"state":"ready"`, "renew default/3"},
		{"POST /v1/shards/x/renew", "", 400, `"code":"bad_request"`, ""},
		{"POST /v1/reshard", `{"to":4,"dry_run":true}`, 200, `"to":4`, "reshard default to 4, dry true, abort false"},
		{"POST /v1/shards/3/connect", "", 200, `"id":3,"total":0`, `connect default/3 of 0 to ""`},
		{"POST /v1/shards/3/connect", `{"of":4,"to":"joe"}`, 200, `"state":"ready"`, `connect default/3 of 4 to "joe"`},
		{"POST /v1/shards/3/connect", `{"resume":` + testResume + `}`, 200, `"total":4`, `connect default/3 of 4 to "" from 7`},
		{"POST /v1/shards/2/connect", `{"resume":` + testResume + `}`, 409, `is for shard 3, not 2`, ""},
		{"POST /v1/shards/3/connect", `{"of":5,"resume":` + testResume + `}`, 409, `shard count of 4, not 5`, ""},
		{"POST /v1/shards/3/connect", `{"resume":{"schema":1,"bot":"default","shard":3,"total":4}}`, 400, `had no session`, ""},
		{"POST /v1/shards/3/connect", `{"resume":{"schema":2}}`, 400, `schema version 2`, ""},
		{"POST /v1/shards/3/connect", strings.Replace(`{"resume":`+testResume+`}`, "default", "other", 1), 409, `is for bot`, ""},
		{"POST /v1/shards/3/connect", `{"of":-1}`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/shards/3/connect", `{"of":`, 400, `"code":"bad_request"`, ""},
		{"POST /v1/shards/x/connect", "", 400, `"code":"bad_request"`, ""},
		{"POST /v1/shards/3/disconnect", "", 200, `"session_id":"s","resume_url":"wss://r","seq":7`, "disconnect default/3 within 20s"},
		{"POST /v1/shards/3/disconnect", `{"drain_ms":0}`, 200, `"undone":1`, "disconnect default/3 within 0s"},
		{"POST /v1/shards/3/disconnect", `{"drain_ms":99999999}`, 400, `drain_ms`, ""},
		{"GET /v1/shards/0/state", "", 409, `while it is connected`, ""},
		{"GET /v1/shards/7/state", "", 404, `"code":"unknown_shard"`, ""},
		{"POST /v1/shards/0/state?of=1", `{"t":"GUILD_CREATE","d":{"id":"5"}}` + "\n" + `{"t":"GUILD_MEMBERS_CHUNK","d":{"guild_id":"5"}}`, 200, `"ok":true`, "import 2 events into default/0 of 1"},
		{"POST /v1/shards/0/state?of=1", `{"t":"MESSAGE_CREATE","d":{"id":"5"}}`, 400, `can't import events`, ""},
		{"POST /v1/shards/1/state?of=2", `{"t":"GUILD_CREATE","d":{"id":"5"}}`, 400, `guild 5 doesn't belong to shard 1 of 2`, ""},
		{"POST /v1/shards/0/state?of=1", `{"t":"GUILD_CREATE","d":` + strings.Repeat("[", 300) + strings.Repeat("]", 300) + `}`, 400, `object 1`, ""},
		{"POST /v1/shards/0/state?of=1", `{"t":"GUILD_CREATE","d"`, 400, `object 1`, ""},
		{"POST /v1/shards/0/state", "", 400, `parameter \"of\"`, ""},
		{"POST /v1/restore?cluster=c1&keep_sessions=true", "BACKUP", 200, `"generation":7`, "restore BACKUP into c1, keep true"},
		{"POST /v1/restore?keep_sessions=maybe", "BACKUP", 400, `"code":"bad_request"`, ""},
		{"GET /v1/nope", "", 404, `"code":"not_found"`, ""},
		{"GET /v1/digest?consistency=linearizable", "", 200, `"digest":"`, "sync"},
		{"GET /v1/digest?consistency=eventual", "", 400, `"code":"bad_request"`, ""},
		{"POST /v1/kv", `[{"key":"many","value":1}]`, 200, `{"written":1}`, "KVBatch"},
		{"GET /livez", "", 200, "ok", ""},
		{"GET /readyz", "", 200, "ok", ""},
		{"GET /metrics", "", 404, "", ""},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		got := ask(t, method, base+path, tt.body)
		call := f.last()
		if got.status != tt.status || !strings.Contains(got.body, tt.want) || call != tt.call {
			t.Errorf("%s: %d %q, backend asked %q; want %d with %q and %q", tt.request, got.status, got.body, call, tt.status, tt.want, tt.call)
		}
	}
}

func TestEveryRouteIsAsked(t *testing.T) {
	t.Parallel()
	s := &Server{}
	if n := len(s.routes()); n != 126 {
		t.Errorf("%d routes: add the new one to TestRoutes, then here", n)
	}
}

// TestErrors shows each error as the API writes it and as the client reads it.
func TestErrors(t *testing.T) {
	t.Parallel()
	f, client := serveFake(t)
	codes := map[string]bool{}
	for _, k := range errs.Kinds() {
		if k.Code == "unreachable" || errors.Is(k.Err, context.Canceled) || errors.Is(k.Err, context.DeadlineExceeded) {
			continue
		}
		f.fail(errs.WithHint(fmt.Errorf("%w: because", k.Err), "do this"))
		err := client.Drain(t.Context(), "joe", true)
		var e *errs.APIError
		if !errors.As(err, &e) {
			t.Fatalf("%v: %v", k.Err, err)
		}
		if e.Status != k.Status || e.Code != k.Code || e.Retryable != k.Retryable || e.Hint != "do this" || !strings.HasSuffix(e.Message, "because") {
			t.Errorf("%v: %+v, want %+v", k.Err, e, k)
		}
		if !errors.Is(err, k.Err) || errs.ExitCode(err) != k.Exit || errs.Hint(err) != "do this" {
			t.Errorf("%v: read as %v with exit code %d", k.Err, err, errs.ExitCode(err))
		}
		codes[k.Code] = true
	}
	f.fail(errors.New("boom"))
	if err := client.Leave(t.Context()); errs.ExitCode(err) != errs.ExitFailed || !strings.Contains(err.Error(), "boom") {
		t.Errorf("an unknown error: %v", err)
	}
	if errs.ExitCode(nil) != errs.ExitDone || errs.ExitCode(fmt.Errorf("x: %w", errs.ErrNoQuorum)) != errs.ExitUnknown {
		t.Error("exit codes")
	}
}

func TestToken(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("m")) })
	base := serve(t, ServerOptions{Backend: f.backend(), Token: "right", Metrics: metrics})
	for _, tt := range []struct {
		path, auth string
		want       int
	}{
		{"/v1/status", "", 401}, {"/v1/status", "Bearer wrong", 401}, {"/v1/status", "Basic right", 401}, {"/v1/status", "right", 401},
		{"/v1/status", "Bearer right", 200}, {"/v1/status", "bearer right", 200}, {"/v1/nope", "", 401},
		{"/metrics", "", 401}, {"/metrics", "Bearer right", 200}, {"/livez", "", 200}, {"/readyz", "", 200},
	} {
		got := ask(t, "GET", base+tt.path, "", "Authorization", tt.auth)
		if got.status != tt.want || strings.Contains(got.body, "right") {
			t.Errorf("%s with %q: %d %s, want %d", tt.path, tt.auth, got.status, got.body, tt.want)
		}
	}
	_, err := (&api.Client{BaseURL: base, Token: "wrong"}).Status(t.Context(), false)
	if !errors.Is(err, errs.ErrUnauthorized) {
		t.Errorf("a wrong token: %v", err)
	}
}

func TestOtherSitesCantCommand(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	got := ask(t, "POST", base+"/v1/leave", "", "Origin", "https://evil.example", "Sec-Fetch-Site", "cross-site")
	if got.status != 401 || f.last() != "" {
		t.Errorf("a request of another site: %d %s", got.status, got.body)
	}
}

func TestBindRules(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	for _, tt := range []struct {
		o    ServerOptions
		want error
	}{
		{ServerOptions{Addr: "0.0.0.0:0"}, errs.ErrInsecureBind},
		{ServerOptions{Addr: "[::]:0"}, errs.ErrInsecureBind},
		{ServerOptions{Addr: "example.com:0"}, errs.ErrInsecureBind},
		{ServerOptions{Addr: "nonsense"}, errs.ErrBadRequest},
		{ServerOptions{Addr: "0.0.0.0:0", Token: "t"}, nil},
		{ServerOptions{Addr: "0.0.0.0:0", Insecure: true}, nil},
		{ServerOptions{Addr: "0.0.0.0:0", MetricsOnly: true, Metrics: http.NotFoundHandler()}, nil},
		{ServerOptions{Addr: ":0"}, nil},
		{ServerOptions{Addr: "localhost:0"}, nil},
	} {
		tt.o.Backend = f.backend()
		s, err := NewServer(tt.o)
		if !errors.Is(err, tt.want) {
			t.Errorf("%+v: %v, want %v", tt.o.Addr, err, tt.want)
		}
		if err != nil {
			continue
		}
		if tt.o.Addr == ":0" && !strings.HasPrefix(s.Addr(), "127.0.0.1:") {
			t.Errorf("no host: bound %s", s.Addr())
		}
		if err := s.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
	_, err := NewServer(ServerOptions{Addr: start(t, ServerOptions{Backend: f.backend()}).Addr(), Backend: f.backend()})
	if err == nil || !strings.Contains(err.Error(), "already in use") || !strings.Contains(errs.Hint(err), "--http-addr") {
		t.Errorf("a port in use: %v (%s)", err, errs.Hint(err))
	}
}

// TestNamesOfOthers: a web page whose name points to this machine is of no
// other site to a browser, so that the name itself must be refused.
func TestNamesOfOthers(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]int{"evil.example:7201": 401, "localhost:7201": 200, "127.0.0.1": 200, "[::1]:7201": 200} {
		for _, o := range []ServerOptions{{}, {Insecure: true}, {Token: "t"}} {
			o.Backend = newFake(t).backend()
			got := ask(t, "GET", serve(t, o)+"/v1/digest", "", "Host", host, "Authorization", "Bearer t")
			want := want
			if o.Insecure || o.Token != "" {
				want = 200
			}
			if got.status != want {
				t.Errorf("%s, insecure %t, token %q: %d, want %d", host, o.Insecure, o.Token, got.status, want)
			}
		}
	}
}

func TestMetricsOnly(t *testing.T) {
	t.Parallel()
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("m")) })
	base := serve(t, ServerOptions{Backend: newFake(t).backend(), MetricsOnly: true, Metrics: metrics})
	for path, want := range map[string]int{"/metrics": 200, "/livez": 200, "/v1/status": 404} {
		if got := ask(t, "GET", base+path, ""); got.status != want {
			t.Errorf("%s: %d, want %d", path, got.status, want)
		}
	}
}

func TestHealthEndpoints(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	f.ready, f.live = []Check{{Name: "leader", Problem: "no leader is known"}}, errors.New("stuck")
	if got := ask(t, "GET", base+"/readyz?verbose", ""); got.status != 503 || got.body != "[+] member\n[-] leader: no leader is known\nnot ready\n" {
		t.Errorf("readyz: %+v", got)
	}
	if got := ask(t, "GET", base+"/readyz", ""); got.status != 503 || got.body != "not ready\n" {
		t.Errorf("readyz: %+v", got)
	}
	if got := ask(t, "GET", base+"/livez", ""); got.status != 503 {
		t.Errorf("livez: %+v", got)
	}
	missing, err := (&api.Client{BaseURL: base}).Ready(t.Context())
	if err != nil || len(missing) != 1 || missing[0] != "leader: no leader is known" {
		t.Errorf("client: %v, %v", missing, err)
	}
}

func TestBodyIsBounded(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	base := serve(t, ServerOptions{Backend: f.backend()})
	const order = `{"to":"joe"}`
	got := ask(t, "POST", base+"/v1/shards/0/move", order+strings.Repeat(" ", maxBody-len(order)+1))
	if got.status != 400 || f.last() != "" {
		t.Errorf("a body too large: %d %s", got.status, got.body)
	}
	if got = ask(t, "POST", base+"/v1/shards/0/move", order+strings.Repeat(" ", maxBody-len(order))); got.status != 200 || f.last() == "" {
		t.Errorf("the largest body: %d %s", got.status, got.body)
	}
}

// TestStopCutsOff: a node that was told to stop has stopped in order, whatever
// request it still had.
func TestStopCutsOff(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		hangs := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		s, host := serveInMemory(t, ServerOptions{Backend: newFake(t).backend(), Metrics: hangs})
		c := open(t, host, s, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Stop(ctx); err != nil || ctx.Err() == nil {
			t.Errorf("stopped with %v, and its context with %v", err, ctx.Err())
		}
		if answer, err := io.ReadAll(c); len(answer) > 0 || err != nil {
			t.Errorf("the request ends with %q, %v", answer, err)
		}
	})
}

func TestStopEndsJoins(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.hold = make(chan struct{})
	s := start(t, ServerOptions{Backend: f.backend()})
	ended := make(chan error, 1)
	go func() {
		_, err := (&api.Client{BaseURL: "http://" + s.Addr()}).Join(context.Background(), "a:1", "", nil)
		ended <- err
	}()
	<-f.hold
	if err := s.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	if err := s.Stop(t.Context()); err != nil {
		t.Errorf("a second stop: %v", err)
	}
	if err := <-ended; err == nil {
		t.Error("the join ended without an error")
	}
}
