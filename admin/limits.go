package admin

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/questions"
	"github.com/botnode/botnode/internal/input/kvjson"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Limits lists the limits of a cluster's store and admin API. Each row has what is limited, the
// limit, and part of the error message for exceeding it.
func Limits() [][3]string {
	days := func(d time.Duration) string { return fmt.Sprint(int(d/(24*time.Hour)), " days") }
	return [][3]string{
		{"a store key or lock name", fmt.Sprintf("1 to %d arbitrary bytes", fsm.MaxKey), "key must be 1 to"},
		{"a store value", fmt.Sprintf("%d KiB", fsm.MaxValue>>10), "value at most"},
		{"the combined length of a timer's key and its function name",
			fmt.Sprintf("%d bytes", fsm.MaxKey-len(fsm.TimerKey("", ""))), "key must be 1 to"},
		{"the size of a timer's value as JSON, including the timer's guild id and channel id",
			fmt.Sprintf("%d KiB", fsm.MaxValue>>10),
			"value at most"},
		{"timers fired in one batch; the rest fire in later batches", fmt.Sprint(fsm.MaxFire), ""},
		{"the size of a pending `Ask` question as JSON: your value plus the function name, Discord ids and custom ids",
			fmt.Sprintf("%d KiB", fsm.MaxValue>>10),
			"value at most"},
		{"pending `Ask` questions per user and channel, other than those with buttons for `Anyone`",
			"1; a new question replaces the pending one", ""},
		{"the default time a user has to answer an `Ask` question; `Within` changes it",
			fmt.Sprintf("%.0f minutes", questions.DefaultWithin.Minutes()), ""},
		{"keys in one `POST /kv`", fmt.Sprint(api.MaxKVImport), "too many keys"},
		{"the size of one entry (a JSON object) in a `kv import` file", fmt.Sprintf("%d MiB", kvjson.MaxObject>>20),
			"an object exceeds"},
		{"a page of `GET /kv`", fmt.Sprintf("%d keys, or about %d MiB", api.MaxKVPage, api.MaxKVPageBytes>>20), ""},
		{"a page of `GET /dead-letters`", fmt.Sprint(api.MaxDeadLetterPage), ""},
		{"a page of `GET /dead-letters/groups`", fmt.Sprint(maxGroupPage), ""},
		{"a search of the cache", fmt.Sprintf("%d ids, or a name of %d bytes; %d matches per kind",
			maxSearchIDs, maxSearchName, maxMatches), "parameter q is too long"},
		{"timers that `GET /guilds/{id}` scans", fmt.Sprint(maxTimersRead), ""},
		{"dead letters (failed events) kept per bot for requests that a guild or user denied; " +
			"beyond this, the oldest are dropped",
			fmt.Sprintf("%d MiB", fsm.RefusedBytes>>20), ""},
		{"a page of `GET /timers`", fmt.Sprintf("%d timers, or about %d MiB", api.MaxTimerPage, api.MaxKVPageBytes>>20),
			""},
		{"a release, unpacked", fmt.Sprintf("%d MiB and %d files", fsm.MaxReleaseBytes>>20, fileset.MaxFiles),
			"the files exceed the limit of"},
		{"a worker's replicated files", fmt.Sprintf("%d MiB and %d files", fileset.MaxBytes>>20, fileset.MaxFiles),
			"the files exceed the limit of"},
		{"an install or build command", fmt.Sprintf("%d bytes", maxShellCommand), "must be text of at most"},
		{"an admin API request body, except for `/restore`, `/releases`, `/files` and `/shards/{id}/state`",
			fmt.Sprintf("%d MiB", maxBody>>20), "the request body must not exceed"},
		{"one request that imports a shard's state", fmt.Sprintf("%d MiB", maxState>>20),
			"the request body must not exceed"},
		{"requests with an invalid admin token, per client IP address (IPv6: per /64)",
			fmt.Sprintf("%d a minute", authlimit.PerMinute),
			"too many wrong tokens from this address"},
		{"connections to the admin API",
			fmt.Sprintf("%d in total, and %d that haven't sent a request yet", maxConns, maxSilent), ""},
		{"admin tokens", fmt.Sprint(fsm.MaxAdminTokens), "limit of 1000 admin tokens"},
		{"the lifetime of an expiring admin token", days(api.MaxAdminTokenLife), "invalid admin token lifetime"},
		{"join tokens that haven't expired", fmt.Sprint(fsm.MaxJoinTokens), "limit of 100 unexpired join tokens"},
		{"the lifetime of a join token", days(api.MaxJoinTokenLife), "invalid join token lifetime"},
		{"client keys per bot", fmt.Sprint(fsm.MaxClientKeys), "limit of 1000 client keys"},
		{"the name of a token or client key", fmt.Sprintf("%d characters", fsm.MaxClientKeyName), "invalid name"},
		{"the name of a bot", fmt.Sprintf("%d bytes", fsm.MaxBotName), "bot name must be at most"},
		{"shards per bot", fmt.Sprint(fsm.MaxShards), "shard count must be between"},
		{"the duration of the CPU profile in a debug bundle", fmt.Sprintf("%.0f s", maxProfile.Seconds()),
			"must be a number from 0 to"},
	}
}
