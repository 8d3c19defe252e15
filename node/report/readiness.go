package report

import "github.com/botnode/botnode/node/status"

// workerCommand is the last check of the command that the node was given for one bot's worker.
type workerCommand struct {
	bot   string
	check status.CommandCheck
}

// ReportCommand records that the node has the command of a bot's worker, and what a check of it has found.
func (l *Local) ReportCommand(bot string, check status.CommandCheck) {
	l.command.Store(&workerCommand{bot, check})
}

// readiness says for each of the node's bots what would keep the node from running it. It returns nil until the node
// has caught up with a cluster, which may have a token for it.
func (l *Local) readiness() map[string]status.Readiness {
	if !l.State.Member() || !l.State.CaughtUp() {
		return nil
	}
	all := make(map[string]status.Readiness)
	command := l.command.Load()
	for _, name := range l.Bots.Names() {
		b := l.Bots.Bot(name)
		r := status.Readiness{NoToken: b.Tokenless(), NoDiscord: b.Unreachable()}
		if command != nil && command.bot == name {
			r.Command = &command.check
		}
		all[name] = r
	}
	return all
}
