package backup

import (
	"cmp"
	"fmt"

	"github.com/botnode/botnode/fsm"
)

// After a restore the bots may be held: they stay offline until `botnode unhold`. That keeps a restore into the wrong
// cluster, or a trial, from connecting a bot that still runs elsewhere.

// Account says which bot a name stands for, and at which Discord.
type Account struct {
	API  string
	User string // the id of the bot's user; "" if unknown
}

// accountOf returns the account of a bot in a state.
func accountOf(b *fsm.Bot) Account {
	a := Account{API: b.Config.API}
	if id := b.Cache().SelfID(); id != 0 {
		a.User = id.String()
	}
	return a
}

// accounts returns the bots that this cluster runs. The API's address is taken from the replicated state rather than
// from the node's flag. The user is taken from the node's token rather than from the cache, since the next session
// begins with that token.
func (k *Keeper) accounts() map[string]Account {
	all := k.o.Node.Accounts()
	k.o.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			a := accountOf(s.Bot(name))
			a.User = cmp.Or(all[name].User, a.User)
			all[name] = a
		}
	})
	return all
}

// difference says how a backup's bots differ from those that the cluster runs, or returns "" if they don't. own says
// that the backup is from this cluster. Such a backup may have bots that the cluster no longer runs.
func difference(backup *fsm.State, runs map[string]Account, own bool) string {
	for _, name := range backup.BotNames() {
		was := accountOf(backup.Bot(name))
		is, known := runs[name]
		if !known && own {
			continue
		}
		switch {
		case !known:
			return fmt.Sprintf("the backup has bot %s, which this cluster didn't run", name)
		case was.API != is.API:
			return fmt.Sprintf("the backup's bot %s uses the Discord API at %s, but this cluster used %s",
				name, was.API, is.API)
		case was.User != is.User && was.User != "" && is.User != "":
			return fmt.Sprintf("the backup's bot %s has the Discord user id %s, but this cluster's bot has %s",
				name, was.User, is.User)
		}
	}
	return ""
}

// decideHold marks a backup's state as held, or as not held. asked is the operator's --hold, or nil if that wasn't
// given. A cluster that is held stays held.
func (k *Keeper) decideHold(b *Backup, asked *bool) {
	why := ""
	if asked == nil || *asked {
		why = difference(b.State, k.accounts(), b.Header.Cluster == k.o.ClusterID())
	}
	if why == "" && asked != nil && *asked {
		why = "a backup was restored with --hold"
	}
	if why == "" && asked == nil && k.o.HoldBots && k.o.State.BotsHeld() == "" {
		why = "a backup was restored on a node with --hold-bots"
	}
	b.State.BotsHeld = cmp.Or(why, k.o.State.BotsHeld())
}
