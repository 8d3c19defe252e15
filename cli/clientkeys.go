package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
)

func (a secretCommands) clientKeys() *cobra.Command {
	list := query(a.asker, &cobra.Command{Use: "list", Short: "List the keys of the proxy's clients", Args: exactly()},
		func(ctx context.Context, c *admin.Client, _ []string) ([]admin.ClientKey, error) {
			return c.ClientKeys(ctx)
		},
		func(keys []admin.ClientKey) {
			t := newTable(a.style, "name", "rights", ">sessions", "created")
			for _, k := range keys {
				t.add(k.Name, strings.Join(k.Rights, ","), fmt.Sprint(k.Sessions), time.UnixMilli(k.CreatedMS).Local().Format(time.DateTime))
			}
			a.printf("%s", t)
		})
	revoke := a.act(&cobra.Command{
		Use: "revoke NAME", Short: "Make a client key worthless, and end its sessions", Args: exactly("NAME"),
	}, "%s is revoked", func(ctx context.Context, c *admin.Client, args []string) error {
		return c.RevokeClientKey(ctx, args[0])
	})
	return group("client-key", "Keys for the proxy's clients: bots in any language", []string{"client-keys"}, a.createClientKey(), list, revoke)
}

// createClientKey prints only the key on standard output, for scripts. Notes go to standard error.
func (a secretCommands) createClientKey() *cobra.Command {
	c := &cobra.Command{
		Use: "create NAME", Short: "Make a client key and print it, this once", Args: exactly("NAME"),
		Long: "Make a key that a client of the proxy shows in place of the bot's token, and print it: the cluster keeps its hash alone, so it can't be shown again. " +
			"Rights: events lets a client open gateway sessions, rest lets it send any request, " +
			"read only GET and HEAD. " +
			"With catchup a new session gets the events that the last one missed; " +
			"`botnode run` needs events,rest,catchup.",
		Example: "  botnode client-key create web --out web.key\n  botnode client-key create dashboard --rights read",
	}
	rights := c.Flags().String("rights", admin.DefaultClientRights.String(),
		"what the key allows: events, rest, read, catchup, with commas between")
	usual := []string{"events,rest", "events,rest,catchup", "events,read", "rest", "read", "events"}
	_ = c.RegisterFlagCompletionFunc("rights",
		cobra.FixedCompletions(usual, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	a.remote(c, commandTimeout, func(ctx context.Context, client *admin.Client, args []string) error {
		words := strings.Split(*rights, ",")
		for i := range words {
			words[i] = strings.TrimSpace(words[i])
		}
		k, err := client.CreateClientKey(ctx, args[0], words...)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(a.errOut, "client key %s of bot %s (%s); %s\n", k.Name, k.Bot, strings.Join(k.Rights, ","), a.shownOnce())
		a.printf("%s\n", k.Key)
		return nil
	})
	return a.withOut(c)
}
