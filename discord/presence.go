package discord

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// statuses are those that a presence may have (events/gateway-events.mdx,
// "Status Types").
var statuses = []string{"online", "dnd", "idle", "invisible", "offline"}

// MaxPresence is the largest size of a presence (the d of an op 3), in bytes. A gateway payload may have 4,096 bytes,
// and IDENTIFY needs room for the token and other fields beside the presence.
const MaxPresence = 3500

// presence is the d of an op 3 (events/gateway-events.mdx, "Update Presence").
type presence struct {
	Since      *json.Number      `json:"since"`
	Activities []json.RawMessage `json:"activities"`
	Status     string            `json:"status"`
	AFK        bool              `json:"afk"`
}

// CheckPresence validates the d of an op 3. Discord ends a connection that sends an invalid one.
func CheckPresence(raw []byte) error {
	_, err := CompletePresence(raw)
	return err
}

// CompletePresence validates like CheckPresence, and returns the presence with exactly the fields that Discord
// requires.
func CompletePresence(raw []byte) ([]byte, error) {
	var p presence
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, fmt.Errorf("invalid presence: %w", err)
	}
	if !slices.Contains(statuses, p.Status) {
		return nil, fmt.Errorf("invalid presence: unknown status %q: must be one of %s",
			clip(p.Status), strings.Join(statuses, ", "))
	}
	for i, a := range p.Activities {
		if err := checkActivity(a); err != nil {
			return nil, fmt.Errorf("invalid presence: activity %d: %w", i+1, err)
		}
	}
	if p.Activities == nil {
		p.Activities = []json.RawMessage{}
	}
	done, err := json.Marshal(p) // encoded as in IDENTIFY, where an escaped character takes six bytes
	if err != nil {
		return nil, fmt.Errorf("invalid presence: %w", err)
	}
	if len(done) > MaxPresence {
		return nil, fmt.Errorf("presence is too large: %d bytes, limit is %d", len(done), MaxPresence)
	}
	return done, nil
}

// checkActivity validates the fields that every activity has ("Activity Structure").
func checkActivity(raw []byte) error {
	var a struct {
		Name *string `json:"name"`
		Type int     `json:"type"`
	}
	if err := json.Unmarshal(raw, &a); err != nil {
		return err
	}
	if a.Name == nil {
		return errors.New("name is required")
	}
	return nil
}
