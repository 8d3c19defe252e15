package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

// withoutRoom counts the shards without an owner, if every eligible node is at its --max-shards.
func withoutRoom(st *api.Status) int {
	up := 0
	for _, node := range st.Nodes {
		if !node.Alive || node.Draining {
			continue
		}
		up++
		if node.MaxShards == 0 || node.Shards < node.MaxShards {
			return 0
		}
	}
	waiting := 0
	for _, sh := range st.Shards {
		if sh.State == "unassigned" && up > 0 {
			waiting++
		}
	}
	return waiting
}

// unconnected says which shards of a bot are not served, "" if all are.
func unconnected(b *api.Bot) string {
	if b.Layout == 0 && b.Manual {
		return "" // no shard has been connected yet
	}
	if b.Layout == 0 {
		return "its shard count is not known yet: no request to Discord has succeeded"
	}
	var waiting, all int
	for state, n := range b.ShardsByState {
		all += n
		if state != "ready" && state != "manual" {
			waiting += n
		}
	}
	if waiting == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d shards are not connected to Discord", waiting, all)
}

// normalIdentifyWait is the longest normal wait of a shard for its turn to identify. A longer wait is logged.
const normalIdentifyWait = 10 * time.Second

// identifying reports whether all shards of a bot that aren't connected have reached Discord, and
// wait for nothing but their turn or their READY.
func (f *finder) identifying(b *api.Bot) bool {
	if b.Layout == 0 {
		return false
	}
	byOwner := ownersOf(f.Reports, b.Name)
	for _, sh := range f.Status.Shards {
		if sh.Bot != b.Name || sh.State == "ready" || sh.State == "manual" {
			continue
		}
		rep, ok := byOwner.of(sh.Owner, fsm.ShardKey{Layout: uint32(sh.Total), Index: uint32(sh.ID)})
		reached := slices.Contains([]string{"hello", "identifying", "resuming"}, rep.Phase)
		if !ok || rep.NextTryMS > normalIdentifyWait.Milliseconds() || !reached {
			return false
		}
	}
	return true
}

// nextTry says when the next of a bot's waiting shards is retried.
func nextTry(st *api.Status, bot string) string {
	first := int64(0)
	for _, sh := range st.Shards {
		if sh.Bot != bot || sh.NextTryMS <= 0 {
			continue
		}
		if first == 0 || sh.NextTryMS < first {
			first = sh.NextTryMS
		}
	}
	if first == 0 {
		return ""
	}
	return fmt.Sprintf("; the next try is in %v", (time.Duration(first) * time.Millisecond).Round(time.Second))
}

// missingEvents names the kinds of events that shards of a bot don't get, though others do.
func (f *finder) missingEvents(b *api.Bot) {
	var first api.Shard
	lacking := 0
	for _, sh := range f.Status.Shards {
		if sh.Bot != b.Name || len(sh.Lacks) == 0 {
			continue
		}
		lacking++
		if lacking == 1 {
			first = sh
		}
	}
	if lacking == 0 {
		return
	}
	others := ""
	if lacking > 1 {
		others = fmt.Sprintf("; %s are affected", plural.Of(lacking, "shard"))
	}
	f.add("events_missing",
		fmt.Sprintf("run `botnode shard renew %d` to start a new session. "+
			"To do this automatically, %s", first.ID, nodeFlagCure("renew-silent", "true")),
		"bot %s: shard %d is connected but no longer receives %s, though other shards do%s",
		b.Name, first.ID, strings.Join(first.Lacks, ", "), others)
}
