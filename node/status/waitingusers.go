package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/events/origin"
)

// maxWaitingCommands is how many commands the problem commands_wait names.
const maxWaitingCommands = 5

// WaitingUsers counts the deferred interactions of one command that have had no answer for LongDelay.
type WaitingUsers struct {
	Count    int   `json:"count"`
	OldestMS int64 `json:"oldest_ms"`
}

// Waiting has WaitingUsers by bot and command.
type Waiting map[string]map[string]WaitingUsers

// Add counts a deferred interaction that has no answer, unless it is young. name is a slash command's path. It isn't
// shown for a click or a form, since a custom id may contain what a user has written.
func (w Waiting) Add(bot string, kind origin.Kind, name string, age time.Duration) {
	command := "a click or a form"
	if kind == origin.Command {
		command = origin.TypedCommand(name)
	}
	w.AddNamed(bot, command, age)
}

// AddNamed is Add for an interaction whose command has a name that may be shown.
func (w Waiting) AddNamed(bot, command string, age time.Duration) {
	if age >= LongDelay {
		w.merge(bot, command, WaitingUsers{Count: 1, OldestMS: age.Milliseconds()})
	}
}

func (w Waiting) merge(bot, command string, more WaitingUsers) {
	if w[bot] == nil {
		w[bot] = make(map[string]WaitingUsers)
	}
	sum := w[bot][command]
	w[bot][command] = WaitingUsers{Count: sum.Count + more.Count, OldestMS: max(sum.OldestMS, more.OldestMS)}
}

// waitingUsers reports the commands whose users have long seen "thinking", on all nodes together.
func (f *finder) waitingUsers(b *api.Bot) {
	all := make(Waiting)
	for _, r := range f.Reports {
		for command, users := range r.Waiting[b.Name] {
			all.merge(b.Name, command, users)
		}
	}
	byCommand := all[b.Name]
	if len(byCommand) == 0 {
		return
	}
	commands := slices.SortedFunc(maps.Keys(byCommand), func(x, y string) int {
		return cmp.Or(cmp.Compare(byCommand[y].OldestMS, byCommand[x].OldestMS), cmp.Compare(x, y))
	})
	var parts []string
	for _, command := range commands[:min(len(commands), maxWaitingCommands)] {
		users := byCommand[command]
		parts = append(parts,
			fmt.Sprintf("%s (%s, the oldest for %s)", command, plural.Of(users.Count, "use"), age(users.OldestMS)))
	}
	if left := len(commands) - len(parts); left > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", left))
	}
	f.add("commands_wait",
		"unless the command is meant to take so long, it hangs: give its calls a timeout. "+
			"`botnode logs` has what the bot has printed",
		"users of bot %s have waited over %v for a deferred answer: %s", b.Name, LongDelay, strings.Join(parts, ", "))
}
