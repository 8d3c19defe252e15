package backup

import (
	"cmp"
	"fmt"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Account says which bot a name stands for, and at which Discord.
type Account struct {
	API  string
	User string // the id of the bot's user; "" if unknown
}

// accountOf returns the account of a bot in a state.
func accountOf(b *fsm.Bot) Account {
	a := Account{API: b.Config.API}
	if id := jsonscan.ID(jsonscan.Get(b.Cache().Self(), "id")); id != 0 {
		a.User = discord.Snowflake(id).String()
	}
	return a
}

// accounts returns the bots that this cluster runs. The replicated address counts before the node's
// flag. The node's token counts before the cached user, since the next session begins with it.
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

// difference says how a backup's bots differ from those that the cluster runs, or "" if they don't. A
// cluster's own backup may have bots that it no longer runs.
func difference(backup *fsm.State, runs map[string]Account, own bool) string {
	for _, name := range backup.BotNames() {
		was := accountOf(backup.Bot(name))
		switch is, known := runs[name]; {
		case !known && own:
		case !known:
			return fmt.Sprintf("the backup has bot %s, which this cluster didn't run", name)
		case was.API != is.API:
			return fmt.Sprintf("the backup's bot %s uses Discord at %s, and this cluster used %s", name, was.API, is.API)
		case was.User != is.User && was.User != "" && is.User != "":
			return fmt.Sprintf("the backup's bot %s is Discord's user %s, and this cluster's is %s", name, was.User, is.User)
		}
	}
	return ""
}

// decideHold marks a backup's state as held, or as not held. A cluster that is held stays so. The state
// has the rules that will be in force.
func (k *Keeper) decideHold(b *Backup, asked *bool) error {
	why := ""
	if asked == nil || *asked {
		why = difference(b.State, k.accounts(), b.Header.Cluster == k.o.ClusterID())
	}
	if why == "" && asked != nil && *asked {
		why = "a backup was restored with --hold"
	}
	if why == "" && asked == nil && k.o.HoldBots && k.o.State.BotsHeld() == "" {
		why = "a backup was restored at a node with --hold-bots"
	}
	b.State.BotsHeld = cmp.Or(why, k.o.State.BotsHeld())
	if why == "" || b.State.Allows(fsm.KindHoldBots) {
		return nil
	}
	err := fmt.Errorf("%w: the bots would be held (%s), and rules %d can't hold them; nothing was changed",
		admin.ErrRefused, why, b.State.Rules)
	return admin.WithHint(err, "restore into a cluster of this version without --hold-rules; "+
		"or give --hold=false, and the backup's bots run at once")
}
