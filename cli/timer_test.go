package cli

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// stubTimers answers as a node does that has two timers.
func stubTimers(mux *http.ServeMux) {
	timers := []api.Timer{
		{Function: "unban", Key: "a b", DueMS: time.Now().Add(2 * time.Hour).UnixMilli(), Guild: "5", Value: json.RawMessage(`{"reason":"spam"}`)},
		{Function: "remind", Key: "7", DueMS: time.Now().Add(72 * time.Hour).UnixMilli(), Value: json.RawMessage(`null`)},
	}
	mux.HandleFunc("GET /v1/timers", func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		some := slices.Clone(timers)
		if f := q.Get("function"); f != "" {
			some = slices.DeleteFunc(some, func(t api.Timer) bool { return t.Function != f })
		}
		if len(some) == 0 {
			w.WriteHeader(http.StatusNotFound)
			_, _ = w.Write([]byte(`{"error":{"code":"not_found","message":"did you mean \"unban\"?"}}`))
			return
		}
		w.Header().Set("Botnode-Total", strconv.Itoa(len(some)))
		if q.Get("limit") == "1" && len(some) > 1 {
			some = some[:1]
			w.Header().Set("Botnode-Cursor", "more")
		}
		reply(w, some)
	})
	mux.HandleFunc("GET /v1/timers/unban/a b", answering(timers[0]))
	mux.HandleFunc("GET /v1/kv", func(w http.ResponseWriter, r *http.Request) {
		items := []api.KVItem{{Key: "botnode/timer/remind/7", Value: json.RawMessage(`{}`)}, {Key: "greeting", Value: json.RawMessage(`"hello"`), Version: 7}}
		if r.URL.Query().Get("timers") == "false" {
			items = items[1:]
		}
		reply(w, items)
	})
	mux.HandleFunc("POST /v1/timers/unban/a b/run", acknowledging)
	mux.HandleFunc("DELETE /v1/timers/unban/a b", acknowledging)
}
