package cluster

import (
	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli/remote"
)

// Commands returns the package's top-level commands.
func Commands(a *remote.Caller) []*cobra.Command {
	nodes := nodeCommands{a}
	shards := shardCommands{a}
	secrets := secretCommands{a}
	return []*cobra.Command{
		nodes.init(), nodes.join(), nodes.leave(), nodes.command(), nodes.leader(), nodes.upgrade(),
		nodes.drain("drain", true), nodes.drain("undrain", false),
		shards.command(), shards.takeover(), shards.reshard(),
		secrets.clientKeys(), secrets.joinTokens(), secrets.adminTokens(), secrets.botToken(), secrets.tls(),
		botCommands{a}.command(), forget(a),
	}
}
