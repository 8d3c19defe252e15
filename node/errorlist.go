package node

import (
	"github.com/botnode/botnode/internal/outbound"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/node/alert"
	"github.com/botnode/botnode/node/errorlist"
)

// openErrorList has the list of errors get the node's records, too.
func (n *Node) openErrorList() {
	n.errorList = &errorlist.Collector{
		Node: n.o.ID, Version: n.o.Version, State: n.Replica, Hide: n.o.Hide, KeepEvents: n.record != nil,
	}
	all := recorders{n.errorList}
	if n.record != nil {
		all = append(all, n.record)
	}
	n.record = all
}

// recorders gives each record to several that don't change it.
type recorders []story.Recorder

// Record implements story.Recorder.
func (all recorders) Record(r *story.Record) {
	for _, one := range all {
		one.Record(r)
	}
}

// ErrorRecorder returns what takes the errors that belong in no story.
func (n *Node) ErrorRecorder() story.Recorder { return n.errorList }

func (n *Node) newAlerter() *alert.Alerter {
	settings := outbound.Defaults(n.o.dialer())
	settings.DisableKeepAlives = true // nothing would close idle connections
	return &alert.Alerter{
		Options: n.o.Alerts, State: n.Replica, Status: n.Status, Log: n.log,
		Transport: outbound.NewTransport(settings),
	}
}
