package restclient

import (
	"errors"
	"testing"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
)

// sentTo notes the paths that are asked for.
type sentTo struct {
	disgorest.Client
	paths []string
}

func (s *sentTo) Do(endpoint *disgorest.CompiledEndpoint, _, _ any, _ ...disgorest.RequestOpt) error {
	s.paths = append(s.paths, endpoint.URL)
	return nil
}

// TestOtherRoutesAreNotCalled gives disgo's functions values that would have them call
// another route than their own: none is sent, and what is a value is.
func TestOtherRoutesAreNotCalled(t *testing.T) {
	to := &sentTo{}
	api := disgorest.New(plainClient{to})
	for value, good := range map[string]bool{"👍": true, "#\ufe0f\u20e3": true, "x:1": true, "": false, "../../pins/5": false, "x?": false, "..": false} {
		for name, call := range map[string]func() error{
			"a reaction":         func() error { return api.AddReaction(1, 2, value) },
			"all of an emoji":    func() error { return api.RemoveAllReactionsForEmoji(1, 2, value) },
			"a webhook":          func() error { return api.DeleteWebhookWithToken(1, value) },
			"a webhook's answer": func() error { return api.DeleteWebhookMessage(1, value, 2, 0) },
		} {
			to.paths = nil
			err := call()
			if good != (err == nil) || !good && !errors.Is(err, rest.ErrPath) || len(to.paths) > 0 != good {
				t.Errorf("%s, %q: %v, sent %q", name, value, err, to.paths)
			}
		}
	}
}
