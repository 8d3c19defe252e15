package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

func forget(a *remote.Caller) *cobra.Command {
	c := &cobra.Command{
		Use: "forget", Short: "Erase a user's or guild's data from the cluster", Args: terminal.Exactly(),
		Long: "Erase the contents of a user's or guild's handled events in all bots, " +
			"and delete their dead letters (failed events), cached messages and `botnode why` records. " +
			"Each node then takes a snapshot and deletes its older Raft log. " +
			"The command waits for the nodes that are up and lists any data that remains. It can't be undone.",
	}
	user := c.Flags().String("user", "", "the user's `ID`")
	guild := c.Flags().String("guild", "", "the guild's `ID`")
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		of, err := forgetRequest(*user, *guild)
		if err == nil && c.Flags().Changed("bot") {
			err = terminal.Usagef("forget applies to all bots of the cluster: leave out --bot")
		}
		if err == nil && !*yes {
			err = confirmForget(a, of)
		}
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, api.ForgetWait+remote.CommandTimeout)
		defer cancel()
		res, err := client.Forget(ctx, of)
		if err != nil {
			return err
		}
		return reportForgotten(a, &res, *asJSON)
	})
}

func forgetRequest(user, guild string) (of api.ForgetRequest, err error) {
	flag := "--user"
	text := user
	id := &of.User
	if user == "" {
		flag = "--guild"
		text = guild
		id = &of.Guild
	}
	if (user == "") == (guild == "") {
		return of, terminal.Usagef("specify either --user ID or --guild ID")
	}
	if *id, err = discord.ParseSnowflake(text); err != nil || *id == 0 {
		return of, terminal.Usagef("%s: %q is not a Discord id", flag, text)
	}
	return of, nil
}

func confirmForget(a *remote.Caller, of api.ForgetRequest) error {
	whom := "user " + of.User.String()
	if of.Guild != 0 {
		whom = "guild " + of.Guild.String()
	}
	return a.Confirm("This erases the events, dead letters, "+
		"cached messages and `botnode why` records of "+whom+" in all bots.",
		"forget")
}

// reportForgotten prints the outcome. It returns an error if a node that is up hasn't finished.
func reportForgotten(a *remote.Caller, res *api.Forgotten, asJSON bool) (err error) {
	if asJSON {
		err = a.PrintJSON(res)
	} else {
		printForgotten(a, res)
	}
	for _, n := range res.Nodes {
		if n.State == api.ForgetWorking {
			return errs.WithHint(fmt.Errorf("%w: node %s hasn't finished erasing the data",
				errs.ErrNotReady, terminal.Visible(n.ID)),
				"the node keeps erasing in the background; "+
					"if that fails, its log has a line with the code forget_failed")
		}
	}
	return err
}

func printForgotten(a *remote.Caller, res *api.Forgotten) {
	a.Printf("%s\n", erasedText(res))
	for _, n := range res.Nodes {
		a.Printf("node %s: %s\n", terminal.Visible(n.ID), terminal.Visible(n.State))
	}
	a.Printf("what remains:\n")
	for _, r := range res.Remains {
		if r.Bot != "" {
			r.Message = "bot " + r.Bot + ": " + r.Message
		}
		a.Printf("  %s\n", terminal.Visible(r.Message))
	}
}

// erasedText says what was erased. It has no count of the records of `botnode why`, because the nodes don't report how
// many of those they have deleted.
func erasedText(res *api.Forgotten) string {
	known := slices.ContainsFunc(res.Remains, func(r api.Remainder) bool {
		return r.Kind == "pending_events" || r.Kind == "members" || r.Kind == "guild"
	})
	if res.Events+res.DeadLetters+res.Messages == 0 && res.Members == 0 && !known {
		return "found no event, dead letter or cached object with this id: either the id is wrong, " +
			"or the data is already erased. Each node still deletes any `botnode why` records with this id"
	}
	text := fmt.Sprintf("erased the data from %s, %s and %s", plural.Of(int(res.Events), "event"),
		plural.Of(int(res.DeadLetters), "dead letter"), plural.Of(int(res.Messages), "cached message"))
	if res.Members > 0 {
		text += ", and the cached member in " + plural.Of(res.Members, "guild")
	}
	return text
}
