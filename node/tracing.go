package node

import (
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/diagnostics/tracing"
)

// openTracing has the node's records of events sent as spans too, if OpenTelemetry's environment variables ask for
// that. A value that isn't supported doesn't stop the node: the variable may be meant for a worker, or for the
// program's own SDK.
func (n *Node) openTracing() {
	tracer, err := tracing.New(tracing.Options{
		Getenv: n.o.TracingEnv, Node: n.o.ID, Version: n.o.Version, Next: n.record, Logger: n.log,
	})
	switch {
	case err == nil:
		n.record = tracer
		n.cleanups.Add("tracing", tracer.Close)
	case !errors.Is(err, tracing.ErrOff):
		n.log.Warn("tracing is disabled on this node", zap.String("code", "tracing_off"), zap.Error(err))
	}
}
