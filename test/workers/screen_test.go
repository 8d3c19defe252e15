//go:build workers && linux

package workers

import (
	"encoding/json"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
)

// visible is what a user sees of a message or a form.
type visible struct {
	Content, Title string
	Flags          int
	Attachments    []attachment
	Components     []struct{ Components []struct{ Label string } }
}

type attachment struct {
	Filename string
	Size     int
}

func (v visible) private() bool { return v.Flags&deferral.FlagPrivate != 0 }

// provisional reports whether the message only holds the place of an answer.
func (v visible) provisional() bool {
	return v.Flags&deferral.FlagLoading != 0 || v.Content == deferral.Stub
}

// posting is a message with its origin.
type posting struct {
	visible
	ID          sim.ID
	Interaction struct{ ID sim.ID } `json:"interaction_metadata"`
}

func postingOf(message json.RawMessage) (p posting) {
	_ = json.Unmarshal(message, &p) // the simulator has written it
	return p
}

// postings returns the messages that channels have now.
func (s *site) postings(channels ...sim.ID) (all []posting) {
	for _, channel := range channels {
		for _, message := range s.Sim.History(channel) {
			all = append(all, postingOf(message))
		}
	}
	return all
}

// toldTo returns the messages that an interaction has got, without those that only held the place of an answer.
func (s *site) toldTo(interaction sim.ID) []sim.Posted {
	return slices.DeleteFunc(s.Visible(""), func(p sim.Posted) bool {
		return p.Interaction != interaction || p.Content == "" || p.Content == deferral.Stub
	})
}

func clickOn(channel, message sim.ID, customID string) sim.Interact {
	data := map[string]any{"custom_id": customID, "component_type": 2}
	return sim.Interact{Type: 3, Channel: channel, Message: message, Data: data}
}

func textOption(name, value string) []map[string]any {
	return []map[string]any{{"name": name, "type": 3, "value": value}}
}

// withProgram returns a library's command for another of the programs in testdata.
func withProgram(command []string, name string) []string {
	return []string{command[0], name + filepath.Ext(command[1])}
}
