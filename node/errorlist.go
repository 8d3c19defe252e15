package node

import (
	"net/http"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/network/outbound"
	"github.com/botnode/botnode/node/alert"
	"github.com/botnode/botnode/node/errorlist"
	"github.com/botnode/botnode/node/status"
)

// openErrorList creates the collector for the list of errors, and has it get the node's records of events beside the
// store of stories. The counts for the console get those records too.
func (n *Node) openErrorList() {
	others := recorders{n.recorder}
	if n.record != nil {
		others = append(others, n.record)
	}
	n.errorList = &errorlist.Collector{
		Node: n.o.ID, Version: n.o.Version, State: n.Replica, Hide: n.Hide, KeepEvents: n.record != nil, Others: others,
	}
	n.record = append(recorders{n.errorList}, others...)
}

// recorders gives each record to several recorders, which must not modify it.
type recorders []story.Recorder

// Record implements story.Recorder.
func (all recorders) Record(r *story.Record) {
	for _, one := range all {
		one.Record(r)
	}
}

// ErrorRecorder returns the recorder for errors that belong to no event's story. They go to the list of errors.
func (n *Node) ErrorRecorder() story.Recorder {
	return recorders{n.errorList, status.Unanswered{Counts: n.recorder}}
}

func (n *Node) newAlerter() *alert.Alerter {
	return &alert.Alerter{
		Options: n.o.Alerts, State: n.Replica, Status: n.Status, Log: n.log, UserAgent: discord.UserAgent(n.o.Version),
		Transport: n.newAlertTransport(), Tell: func(p api.Problem) { n.Tell("", p) },
	}
}

func (n *Node) newHeartbeat() *alert.Heartbeat {
	return &alert.Heartbeat{
		Node: n.o.ID, State: n.Replica, Status: n.Status, Log: n.log, Transport: n.newAlertTransport(), Tell: n.Tell,
	}
}

func (n *Node) newAlertTransport() http.RoundTripper {
	settings := outbound.Defaults(n.o.dialer())
	settings.DisableKeepAlives = true // nothing would close idle connections
	return outbound.NewTransport(settings)
}
