package consensus

import (
	"testing"

	"github.com/botnode/botnode/internal/testkit/golden"
)

// TestGoldenReport: voters of different versions tell each other of a dead leader.
func TestGoldenReport(t *testing.T) {
	var l golden.Lines
	l.Add("report", report{Term: 7, LastTerm: 6, LastIndex: 300, Leader: "joe", Voter: "mike"}.encode())
	golden.Check(t, "messages.txt", l.String())
}
