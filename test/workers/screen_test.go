//go:build workers && linux

package workers

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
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

// original returns an interaction's first message, which may be its "thinking". It is zero if there is none.
func (s *site) original(in *sim.Interacted) posting {
	path := fmt.Sprintf("/api/v10/webhooks/%d/%s/messages/@original", sim.BotID, in.Token)
	response := httptest.NewRecorder()
	s.Sim.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
	return postingOf(response.Body.Bytes())
}

// toldTo returns the messages that an interaction has got, without those that only held the place of an answer.
func (s *site) toldTo(interaction sim.ID) []sim.Posted {
	return slices.DeleteFunc(s.Visible(""), func(p sim.Posted) bool {
		return p.Interaction != interaction || p.Content == "" || p.Content == deferral.Stub
	})
}

// fillPlaceholders gives each answer that began as a node's placeholder the text that the bot has put there.
func (s *site) fillPlaceholders(questions []question) {
	texts := map[sim.ID]string{}
	for _, shown := range s.Sim.Ledger().ShownFrom(0) {
		texts[shown.Message] = postingOf(shown.Data).Content
	}
	for _, q := range questions {
		for i, p := range q.answers {
			if p.Content == deferral.Stub {
				q.answers[i].Content = texts[p.ID]
			}
		}
	}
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
