package forward

import (
	"errors"
	"fmt"
	"testing"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/testkit/golden"
)

// TestGoldenMessages: a follower of one version forwards to a leader of another.
func TestGoldenMessages(t *testing.T) {
	var l golden.Lines
	l.Add("entry", encodeEntry(position{session: 1 << 40, stream: 3, seq: 300}, []byte("entry")))
	l.Add("index", []byte{askIndex})
	l.Add("ok", encodeOutcome(300, []byte("result"), nil))
	l.Add("not-leader", encodeOutcome(0, nil, consensus.ErrNotLeader))
	l.Add("too-large", encodeOutcome(0, nil, fmt.Errorf("%w: x", consensus.ErrTooLarge)))
	l.Add("unknown", encodeOutcome(0, nil, errors.New("x")))
	golden.Check(t, "messages.txt", l.String())
}
