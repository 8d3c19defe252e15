package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// mostCommands is how many commands of a type a scope may have
// (interactions/application-commands.mdx, "Registering a Command").
var mostCommands = map[int]int{1: 100, 2: 15, 3: 15, 4: 1}

// mostCreates is how many commands may be created per scope and day.
const mostCreates = 200

// creates counts the commands that were made in a scope in a day.
type creates struct {
	since time.Time
	n     int
}

// readCommands parses and validates the full list of a scope's commands.
func readCommands(list []json.RawMessage) (forms []commandForm, wanted map[commandKey]ID, p *formProblem) {
	most := 0
	for _, n := range mostCommands {
		most += n
	}
	if len(list) > most {
		return nil, nil, problem("BASE_TYPE_BAD_LENGTH", fmt.Sprintf("Must be between 0 and %d in length.", most))
	}
	wanted = make(map[commandKey]ID, len(list))
	for i, r := range list {
		f, p := readCommand(r)
		key := commandKey{f.Name, f.Type}
		if _, twice := wanted[key]; p == nil && twice {
			p = problem("APPLICATION_COMMANDS_DUPLICATE_NAME", "Application command names must be unique", "name")
		}
		if p != nil {
			return nil, nil, p.under(strconv.Itoa(i))
		}
		wanted[key] = 0
		forms = append(forms, f)
	}
	return forms, wanted, nil
}

// refuses returns an error response if a scope would exceed a limit on commands. all are the commands that the scope
// would have, and fresh is how many of them are new. If no limit is exceeded, refuses counts the new commands and
// returns nil. The caller holds the lock.
func (a *apps) refuses(scope string, all map[commandKey]ID, fresh int) *reply {
	count := map[int]int{}
	for key := range all {
		count[key.kind]++
		if count[key.kind] > mostCommands[key.kind] {
			r := apiError(http.StatusBadRequest, 30032,
				fmt.Sprintf("Maximum number of application commands reached (%d)", mostCommands[key.kind]))
			return &r
		}
	}
	day := a.days[scope]
	if day == nil || time.Since(day.since) > 24*time.Hour {
		day = &creates{since: time.Now()}
		a.days[scope] = day
	}
	if day.n+fresh > mostCreates {
		r := apiError(http.StatusBadRequest, 30034,
			fmt.Sprintf("Maximum number of daily application command creates has been reached (%d)", mostCreates))
		return &r
	}
	day.n += fresh
	return nil
}
