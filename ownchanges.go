package botnode

import (
	"net/http"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/worker/lookahead"
)

// ownChanges is a transport after whose requests the [Cache] has the changes that they have made to a guild.
type ownChanges struct {
	node *node.Node
	bot  string
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t ownChanges) RoundTrip(req *http.Request) (*http.Response, error) {
	write, isWrite := lookahead.ParseWrite(req.Method, req.URL.Path)
	if !isWrite {
		return t.next.RoundTrip(req)
	}
	t.node.View(func(s *fsm.State) { write.Locate(s, t.bot) })
	res, err := t.next.RoundTrip(req)
	if err == nil && res.StatusCode < http.StatusMultipleChoices {
		t.node.ApplyReadEvents(req.Context(), t.bot, write.Guild)
	}
	return res, err
}
