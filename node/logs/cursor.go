package logs

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/botnode/botnode/internal/operator/errs"
)

// cursor says how far a reader has got. It has a time for each node, because their clocks differ, and because a node
// may be down for a while. All times are Unix nanoseconds.
type cursor struct {
	Nodes map[string]int64 `json:"nodes"`
	// Others is the time for the nodes that haven't answered yet.
	Others int64 `json:"others"`
	// Began is where the reader's first page began.
	Began int64 `json:"began,omitempty"`
}

func newCursor(others int64) cursor { return cursor{Nodes: make(map[string]int64), Others: others} }

// after returns the time up to which the reader has a node's lines, or doesn't want them.
func (c cursor) after(node string) int64 {
	if at, ok := c.Nodes[node]; ok {
		return at
	}
	return c.Others
}

func (c cursor) String() string {
	b, _ := json.Marshal(c) // numbers and strings can always be encoded
	return base64.RawURLEncoding.EncodeToString(b)
}

func parseCursor(text string) (c cursor, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(b, &c) != nil || c.Nodes == nil {
		return c, fmt.Errorf("%w: invalid cursor: pass the cursor of an earlier response unchanged", errs.ErrBadRequest)
	}
	return c, nil
}
