package why

import (
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// names maps ids to their names in the caches.
type names map[string]string

func (n names) channel(id discord.Snowflake) string {
	if id == 0 {
		return "the channel"
	}
	if name, ok := n[id.String()]; ok {
		return "#" + name
	}
	return "channel " + id.String()
}

func (n names) guild(id discord.Snowflake) string {
	if name, ok := n[id.String()]; ok {
		return fmt.Sprintf("guild %q", name)
	}
	return "guild " + id.String()
}

// workerHandler is the name under which a bot's worker is recorded.
const workerHandler = fsm.ConsumerHandler + fsm.WorkerConsumer

// isClient reports whether a reader of events is a client of the proxy.
func isClient(handler string) bool {
	if handler == fsm.ProxyClients {
		return true
	}
	return isConsumer(handler) && handler != workerHandler
}

// isConsumer reports whether a reader of events is the worker or a named client, and not a handler written in Go.
func isConsumer(handler string) bool { return strings.HasPrefix(handler, fsm.ConsumerHandler) }

// who names a handler, a worker or a client in a sentence.
func who(handler string) string {
	if handler == workerHandler {
		return "the worker"
	}
	if handler == fsm.ProxyClients {
		return "the proxy's clients"
	}
	if client, ok := strings.CutPrefix(handler, fsm.ConsumerHandler); ok {
		return "client " + client
	}
	return "handler " + handler
}

// maxListed is how many names a sentence lists.
const maxListed = 4

// list joins the first of some names, and counts the others.
func list[T any](items []T, name func(T) string) string {
	var parts []string
	for _, item := range items[:min(len(items), maxListed)] {
		parts = append(parts, name(item))
	}
	if more := len(items) - maxListed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(parts, ", "), more)
	}
	return strings.Join(parts, ", ")
}

// formatDuration writes a duration as precisely as a reader needs it. A negative duration, which the clocks of two
// nodes can produce, is written as 0.
func formatDuration(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", max(d, 0).Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	}
	return fmt.Sprintf("%.0f h", d.Hours())
}

// maxQuoted bounds the characters of an error in a sentence. The Error field of a step has the whole error.
const maxQuoted = 200

// brief returns the beginning of an error, without the stack that may follow it.
func brief(err string) string {
	line, _, _ := strings.Cut(strings.TrimPrefix(err, fsm.RefusedMark), "\n")
	if short := fmt.Sprintf("%.*s", maxQuoted, line); short != line {
		return short + "..."
	}
	return line
}

func milliseconds(d time.Duration) float64 { return float64(max(d, 0).Microseconds()) / 1000 }
