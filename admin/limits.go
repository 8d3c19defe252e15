package admin

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/kvjson"
	"github.com/botnode/botnode/internal/questions"
	"github.com/botnode/botnode/internal/tries"
)

// Limits lists the limits of a cluster's store and admin API. Each row has what is limited, the
// limit, and part of the error message for exceeding it.
func Limits() [][3]string {
	days := func(d time.Duration) string { return fmt.Sprint(int(d/(24*time.Hour)), " days") }
	return [][3]string{
		{"a key of the store, a lock's name", fmt.Sprintf("1 to %d bytes, any", fsm.MaxKey), "a key has 1 to"},
		{"a value of the store", fmt.Sprintf("%d KiB", fsm.MaxValue>>10), "a value at most"},
		{"a timer's key and its function's name together",
			fmt.Sprintf("%d bytes", fsm.MaxKey-len(fsm.TimerKey("", ""))), "a key has 1 to"},
		{"a timer's value as JSON, with the ids of its guild and channel", fmt.Sprintf("%d KiB", fsm.MaxValue>>10),
			"a value at most"},
		{"timers that fire in one step; the others follow", fmt.Sprint(fsm.MaxFire), ""},
		{"a question's value as JSON, with its name, ids and custom ids", fmt.Sprintf("%d KiB", fsm.MaxValue>>10),
			"a value at most"},
		{"open questions to one user in one channel", "1; a new one replaces it", ""},
		{"the time to answer a question without `Within`",
			fmt.Sprintf("%.0f minutes", questions.DefaultWithin.Minutes()), ""},
		{"how long a click must be on the question's own message; later its custom id is enough",
			days(questions.MessageKept), ""},
		{"keys in one `POST /kv`", fmt.Sprint(MaxKVImport), "one request writes at most"},
		{"the text of one key in a file for `kv import`", fmt.Sprintf("%d MiB", kvjson.MaxObject>>20),
			"an object has more than"},
		{"a page of `GET /kv`", fmt.Sprintf("%d keys, and some %d MiB", MaxKVPage, MaxKVPageBytes>>20), ""},
		{"a page of `GET /dead-letters`", fmt.Sprint(MaxDeadLetterPage), ""},
		{"a page of `GET /dead-letters/groups`", fmt.Sprint(maxGroupPage), ""},
		{"a search of the cache", fmt.Sprintf("%d ids, or a name of %d bytes; %d matches of a kind",
			maxSearchIDs, maxSearchName, maxMatches), "a search has at most"},
		{"timers that `GET /guilds/{id}` looks at", fmt.Sprint(maxTimersRead), ""},
		{"refused letters of a bot; the oldest are dropped", fmt.Sprintf("%d MiB", fsm.RefusedBytes>>20), ""},
		{"a page of `GET /timers`", fmt.Sprintf("%d timers, and some %d MiB", MaxTimerPage, MaxKVPageBytes>>20), ""},
		{"a body of the admin API, save those of `/restore` and `/shards/{id}/state`", fmt.Sprintf("%d MiB", maxBody>>20), "a body has at most"},
		{"a piece of a shard's state", fmt.Sprintf("%d MiB", maxState>>20), "a body has at most"},
		{"wrong admin tokens of an address (IPv6: of a /64)", fmt.Sprintf("%d a minute", tries.PerMinute), "too many wrong tokens from this address"},
		{"connections to the admin API", fmt.Sprintf("%d, %d of them without a whole request", maxConns, maxSilent), ""},
		{"admin tokens", fmt.Sprint(fsm.MaxAdminTokens), "there are 1000 admin tokens"},
		{"the life of an admin token that ends", days(MaxAdminTokenLife), "an admin token can't hold for"},
		{"join tokens that haven't expired", fmt.Sprint(fsm.MaxJoinTokens), "there are 100 join tokens"},
		{"the life of a join token", days(MaxJoinTokenLife), "a join token can't hold for"},
		{"client keys of a bot", fmt.Sprint(fsm.MaxClientKeys), "a bot has at most 1000 client keys"},
		{"the name of a token or client key", fmt.Sprintf("%d characters", fsm.MaxClientKeyName), "can't be the name of"},
		{"the name of a bot", fmt.Sprintf("%d bytes", fsm.MaxBotName), "a bot's name has at most"},
		{"shards of a bot", fmt.Sprint(fsm.MaxShards), "a bot has 1 to"},
		{"the CPU profile of a bundle", fmt.Sprintf("%.0f s", maxProfile.Seconds()), "is no number from 0 to"},
	}
}
