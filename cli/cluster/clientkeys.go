package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

func (a secretCommands) clientKeys() *cobra.Command {
	list := remote.Query(a.Caller, &cobra.Command{Use: "list", Short: "List the client keys", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.ClientKey, error) {
			return c.ClientKeys(ctx)
		},
		func(keys []api.ClientKey) {
			t := terminal.NewTable(a.Style, "name", "rights", ">sessions", "created")
			for _, k := range keys {
				t.Add(k.Name, strings.Join(k.Rights, ","), fmt.Sprint(k.Sessions),
					time.UnixMilli(k.CreatedMS).Local().Format(time.DateTime))
			}
			a.Printf("%s", t)
		})
	revoke := a.Act(&cobra.Command{
		Use: "revoke NAME", Short: "Revoke a client key and close its sessions", Args: terminal.Exactly("NAME"),
	}, "client key %s is revoked", func(ctx context.Context, c *api.Client, args []string) error {
		return c.RevokeClientKey(ctx, args[0])
	})
	return terminal.Group("client-key", "Manage keys for clients of the proxy", []string{"client-keys"},
		a.createClientKey(), list, revoke)
}

// createClientKey prints only the key on standard output, for scripts. Notes go to standard error.
func (a secretCommands) createClientKey() *cobra.Command {
	c := &cobra.Command{
		Use: "create NAME", Short: "Create a client key and print it once", Args: terminal.Exactly("NAME"),
		Long: "Create and print a key that a proxy client uses instead of the bot's token. " +
			"The cluster stores only its hash, so it can't be shown again.\n\n" +
			"Rights:\n" +
			"  events   open gateway sessions\n" +
			"  rest     send any REST request\n" +
			"  read     send only GET and HEAD requests\n" +
			"  catchup  in a new session, receive the events that the previous session missed\n" +
			"  defer    the nodes defer the bot's interactions that no client answers in time\n\n" +
			"`botnode run` requires events,rest,catchup.",
		Example: "  botnode client-key create web --out web.key\n  botnode client-key create dashboard --rights read",
	}
	rights := c.Flags().String("rights", admin.DefaultClientRights.String(),
		"comma-separated `RIGHTS` of the key: events, rest, read, catchup, defer")
	input.FlagAlias(c, "right", "rights")
	usual := []string{"events,rest", "events,rest,catchup", "events,read", "rest", "read", "events"}
	input.CompleteFlag(c, "rights", usual)
	a.Remote(c, remote.CommandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		words := strings.Split(*rights, ",")
		for i := range words {
			words[i] = strings.TrimSpace(words[i])
		}
		k, err := client.CreateClientKey(ctx, args[0], words...)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(a.ErrOut, "client key %s of bot %s (%s); %s\n",
			k.Name, k.Bot, strings.Join(k.Rights, ","), a.ShownOnce())
		a.Printf("%s\n", k.Key)
		return nil
	})
	return a.WithOut(c)
}
