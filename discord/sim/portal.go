package sim

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/botnode/botnode/discord"
)

// privileged are the intents that must be switched on for an application.
const privileged = intentMembers | intentPresences | intentContent

// DisallowIntents sets the intents that later IDENTIFYs may not ask for, like the switches in
// Discord's developer portal. Existing sessions continue.
func (s *Server) DisallowIntents(intents int64) { s.disallowed.Store(intents) }

// applicationFlags has a flag for each privileged intent that is switched on
// (resources/application.mdx, "Application Flags").
func (s *Server) applicationFlags() (flags int) {
	for intent, flag := range map[int64]int{intentPresences: 1 << 13, intentMembers: 1 << 15, intentContent: 1 << 19} {
		if s.disallowed.Load()&intent == 0 {
			flags |= flag
		}
	}
	return flags
}

// errDisallowed is the usage message of controlIntents.
var errDisallowed = errors.New(
	`sim: "disallowed" must be intent names such as "message_content", or "privileged" or "none"`)

// controlIntents is POST /_sim/intents: names as in --intents, or the number.
func controlIntents(s *Server, _ http.ResponseWriter, r *http.Request) (any, error) {
	var q struct {
		Disallowed any `json:"disallowed"`
	}
	if err := readJSON(r, &q); err != nil {
		return nil, err
	}
	switch v := q.Disallowed.(type) {
	case float64:
		s.DisallowIntents(int64(v))
	case string:
		intents, err := discord.ParseIntents(v)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errDisallowed, err)
		}
		s.DisallowIntents(int64(intents))
	default:
		return nil, errDisallowed
	}
	return obj{"disallowed": discord.Intents(s.disallowed.Load()).String()}, nil
}
