package proxy

import (
	"slices"

	"github.com/botnode/botnode/internal/jsonscan"
)

// activitiesOf moves a presence's legacy field `game` (one activity, or null), which some libraries still
// send, into `activities`.
func activitiesOf(raw []byte) []byte {
	game := jsonscan.Get(raw, "game")
	if len(game) == 0 || game[0] != '{' || jsonscan.Get(raw, "activities") != nil {
		return raw
	}
	return jsonscan.Merge(nil, raw, slices.Concat([]byte(`{"activities":[`), game, []byte("]}")), nil)
}

// firstPresence is activitiesOf for an IDENTIFY, where a missing status means online.
func firstPresence(raw []byte) []byte {
	if status := jsonscan.Get(raw, "status"); status == nil || jsonscan.IsNull(status) {
		raw = jsonscan.Merge(nil, raw, []byte(`{"status":"online"}`), nil)
	}
	return activitiesOf(raw)
}
