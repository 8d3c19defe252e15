package admin

import (
	"context"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/replica"
)

// Backend is the node behind the API. Routes read and change the cluster's state through Replica.
// Everything else has an interface, declared in the file of the routes that use it. A field may be
// nil only if its routes are never called.
type Backend struct {
	Self     fsm.NodeRef
	Replica  *replica.Replica
	Reporter Reporter
	Member   Member
	Nodes    Nodes
	Placer   Placer
	Sessions Sessions
	Accounts Accounts
	Secrets  Secrets
	Tokens   BotTokens
	Backups  Backups
	Upgrades Upgrades
	Bots     Bots
	Builds   Builds
	Origins  Origins
	History  History
	Errors   ErrorList
	Logs     LogReader
	// Archive and Catalog reach the backups that have been saved.
	Archive Archive
	Catalog Catalog
	// FileHistory has the earlier versions of the workers' files.
	FileHistory FileHistory
	// TokenComparer and Programs may be nil.
	TokenComparer TokenComparer
	Programs      Programs
	// Explainer tells what became of events; nil for a node that keeps no stories.
	Explainer Explainer
	// Execs runs the commands of `botnode exec`; nil for a node that offers none.
	Execs Execs
	// Flush, if set, returns when the events that the cluster has read from Discord are committed.
	Flush func(context.Context)
}
