package api

import (
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/botnode/botnode/fsm"
)

// starts is the advertised number of session starts. The proxy has no such limit, but libraries refuse to
// start when fewer are left than they have shards.
const starts = 1000

// The advertised max_concurrency is at least minConcurrency. It is also high enough for all shards to start within
// maxStartRounds rounds of five seconds. Some libraries connect all shards at once and let each wait for its turn, and
// the gateway allows only 45 seconds for that.
const (
	minConcurrency = 64
	maxStartRounds = 4
)

// gatewayRoute reports whether the proxy itself answers a path.
func gatewayRoute(path string) bool { return path == "/gateway" || path == "/gateway/bot" }

// serveGatewayRoute answers Get Gateway and Get Gateway Bot (events/gateway.mdx)
// with the proxy's own gateway. The recommended number of shards is the bot's own:
// a client may take any other, since its shards are virtual.
func (h *Handler) serveGatewayRoute(w http.ResponseWriter, r *http.Request, path string, c client) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		errMethod.write(w)
		return
	}
	answer := map[string]any{"url": h.o.GatewayURL(r)}
	if path == "/gateway/bot" {
		shards := 1
		h.o.Backend.View(func(st *fsm.State) {
			if b := st.Bot(c.Bot); b != nil {
				shards = max(shards, int(b.Layout))
			}
		})
		if c.Copy != 0 && h.o.Workers != nil {
			h.o.Workers.NoteShardsTold(c.Client, shards)
		}
		answer["shards"] = shards
		answer["session_start_limit"] = map[string]int{
			"total": max(starts, shards), "remaining": max(starts, shards), "reset_after": 0,
			"max_concurrency": max(minConcurrency, (shards+maxStartRounds-1)/maxStartRounds),
		}
	}
	text, _ := json.Marshal(answer) // plain values
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	_, _ = w.Write(text) // the client is gone if this fails
}
