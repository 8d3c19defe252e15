package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/plural"
)

func (a *asker) forget() *cobra.Command {
	c := &cobra.Command{
		Use: "forget", Short: "Erase what the cluster keeps of a user or a guild", Args: exactly(),
		Long: "Blank the finished events of a user or a guild in all bots, and drop their dead letters, cached " +
			"messages and stories. Each node then takes a snapshot and deletes its older log. " +
			"The command waits for the nodes that are up, and lists what remains. It can't be undone.",
	}
	user := c.Flags().String("user", "", "the user's `ID`")
	guild := c.Flags().String("guild", "", "the guild's `ID`")
	yes := c.Flags().Bool("yes", false, "don't ask for a confirmation")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, _ []string) error {
		of, err := forgetRequest(*user, *guild)
		if err == nil && c.Flags().Changed("bot") {
			err = usagef("forget applies to all bots of the cluster: leave out --bot")
		}
		if err == nil && !*yes {
			err = a.confirmForget(of)
		}
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, admin.ForgetWait+commandTimeout)
		defer cancel()
		res, err := client.Forget(ctx, of)
		if err != nil {
			return err
		}
		return a.tellForgotten(&res, *asJSON)
	})
}

func forgetRequest(user, guild string) (of admin.ForgetRequest, err error) {
	flag, text, id := "--user", user, &of.User
	if user == "" {
		flag, text, id = "--guild", guild, &of.Guild
	}
	if (user == "") == (guild == "") {
		return of, usagef("give either --user ID or --guild ID")
	}
	if *id, err = discord.ParseSnowflake(text); err != nil || *id == 0 {
		return of, usagef("%s: %q is not a Discord id", flag, text)
	}
	return of, nil
}

func (a *asker) confirmForget(of admin.ForgetRequest) error {
	whom := "user " + of.User.String()
	if of.Guild != 0 {
		whom = "guild " + of.Guild.String()
	}
	return a.confirm("This erases the events, dead letters, cached messages and stories of "+whom+" in all bots.",
		"forget")
}

// tellForgotten prints the outcome. It returns an error if a node that is up hasn't finished.
func (a *asker) tellForgotten(res *admin.Forgotten, asJSON bool) (err error) {
	if asJSON {
		err = a.printJSON(res)
	} else {
		a.printForgotten(res)
	}
	for _, n := range res.Nodes {
		if n.State == admin.ForgetWorking {
			return admin.WithHint(fmt.Errorf("%w: node %s hasn't finished", admin.ErrNotReady, visible(n.ID)),
				"it goes on by itself; if it fails, its log has the code forget_failed")
		}
	}
	return err
}

func (a *asker) printForgotten(res *admin.Forgotten) {
	a.printf("%s\n", erasedText(res))
	for _, n := range res.Nodes {
		a.printf("node %s: %s\n", visible(n.ID), visible(n.State))
	}
	a.printf("what remains:\n")
	for _, r := range res.Remains {
		if r.Bot != "" {
			r.Message = "bot " + r.Bot + ": " + r.Message
		}
		a.printf("  %s\n", visible(r.Message))
	}
}

// erasedText says what was erased. The nodes don't report how many stories they have dropped.
func erasedText(res *admin.Forgotten) string {
	known := slices.ContainsFunc(res.Remains, func(r admin.Remainder) bool {
		return r.Kind == "pending_events" || r.Kind == "members" || r.Kind == "guild"
	})
	if res.Events+res.DeadLetters+res.Messages == 0 && !known {
		return "found no event, dead letter or cached object with this id: check the id, unless it was erased before " +
			"(stories aren't counted; any with this id are dropped)"
	}
	return fmt.Sprintf("erased from %s, %s and %s", plural.Of(int(res.Events), "event"),
		plural.Of(int(res.DeadLetters), "dead letter"), plural.Of(int(res.Messages), "cached message"))
}
