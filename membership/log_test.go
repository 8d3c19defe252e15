package membership

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// TestGossipWarnsOfWhatCanBeMended: UDP that doesn't get through, once it is no accident,
// and once a minute.
func TestGossipWarnsOfWhatCanBeMended(t *testing.T) {
	core, logs := observer.New(zap.WarnLevel)
	w := &logWriter{log: zap.New(core), suspect: func(string) {}, mute: func() bool { return false }, throttle: new(logthrottle.Log[string])}
	l := w.logger()
	for range 50 {
		l.Print("[ERR] memberlist: Push/Pull with mike failed: dial tcp: connection refused")
		l.Print("[WARN] memberlist: Refuting a suspect message (from: mike)")
	}
	blocked := "[WARN] memberlist: Was able to connect to mike over TCP but UDP probes failed, network may be misconfigured"
	for range blockedLines - 1 {
		l.Print(blocked)
	}
	if n := logs.Len(); n != 0 {
		t.Errorf("%d warnings: %v", n, logs.All())
	}
	for range 10 {
		l.Print(blocked)
	}
	if n := logs.FilterField(zap.String("code", "gossip")).Len(); n != 1 || logs.Len() != 1 {
		t.Errorf("%d warnings, want one: %v", n, logs.All())
	}
}
