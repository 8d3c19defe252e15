package status

import (
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/fsm"
)

// suggestedMessages is the limit that a hint proposes for the cache of messages, which would grow without one.
const suggestedMessages = 10_000

// CacheProblems reports the caches that a program needs and the bot's configuration turns off. Different limits and
// filters aren't reported, since they are the operator's choice. Nor is a cache that the node's own config file turns
// off.
func CacheProblems(p *Requirements, config *fsm.Config) (out []api.Problem) {
	have, err := config.Policies()
	if err != nil {
		return nil // the cluster accepts no such configuration
	}
	for _, kind := range cache.Kinds() {
		want, named := p.Caches[kind.String()]
		readers := p.OldValues[kind]
		needed := named || len(readers) > 0
		if have[kind].Mode != cache.Off || want.Mode == "off" || !needed {
			continue
		}
		message := fmt.Sprintf("this node's program or config file needs the cache of %s, which is off for bot %s",
			kind, p.Bot)
		var declare string
		if !named {
			message = fmt.Sprintf(
				"bot %s doesn't cache %s, so handler %s always gets nil as the object's previous state",
				p.Bot, kind, strings.Join(readers, ", "))
			declare = fmt.Sprintf("add the cache of %s to Bot.Caches, and in a running cluster run ", kind)
		}
		if !named && kind == cache.Messages {
			want.MaxCount = suggestedMessages
		}
		out = append(out, api.Problem{
			Code: "caches_differ", Message: message,
			Hint: declare + "`botnode config set " + cacheSetting(kind, want) + "`; " +
				"to run without this cache, put `caches: {" + kind.String() +
				": off}` into the nodes' config files",
		})
	}
	return out
}

// cacheSetting returns the argument of `config set` that gives a kind a policy, quoted for a shell.
func cacheSetting(kind cache.Kind, p fsm.CachePolicy) string {
	var keys []string
	if p.MaxCount > 0 {
		keys = append(keys, fmt.Sprintf("max: %d", p.MaxCount))
	}
	if p.MaxBytes > 0 {
		keys = append(keys, fmt.Sprintf("max_bytes: %d", p.MaxBytes))
	}
	if p.Filter != "" {
		keys = append(keys, fmt.Sprintf("filter: %q", p.Filter))
	}
	if len(keys) == 0 {
		return fmt.Sprintf("caches.%s=on", kind)
	}
	return fmt.Sprintf("'caches.%s={%s}'", kind, strings.ReplaceAll(strings.Join(keys, ", "), "'", `'\''`))
}
