package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
)

func (a secretCommands) adminTokens() *cobra.Command {
	list := remote.Query(a.Caller,
		&cobra.Command{Use: "list", Short: "List the admin tokens", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.Token, error) {
			return c.AdminTokens(ctx)
		},
		func(tokens []api.Token) {
			t := terminal.NewTable(a.Style, "name", "right", "created", "expires")
			for _, k := range tokens {
				expires := "never"
				if k.ExpiresMS != 0 {
					expires = time.UnixMilli(k.ExpiresMS).Local().Format(time.DateTime)
					if time.Now().UnixMilli() >= k.ExpiresMS {
						expires += " (expired)"
					}
				}
				t.Add(k.Name, k.Right, time.UnixMilli(k.CreatedMS).Local().Format(time.DateTime), expires)
			}
			a.Printf("%s", t)
		})
	revoke := a.Act(&cobra.Command{
		Use: "revoke NAME", Short: "Revoke an admin token", Args: terminal.Exactly("NAME"),
		Long: "Revoke an admin token. " +
			"The only token with the admin right and no expiry can't be revoked until all other tokens are. " +
			"Once no tokens are left, a node that listens on loopback no longer requires one.",
	}, "admin token %s is revoked", func(ctx context.Context, c *api.Client, args []string) error {
		return c.RevokeAdminToken(ctx, args[0])
	})
	return terminal.Group("admin-token", "Manage tokens for the admin API", []string{"admin-tokens"},
		a.createAdminToken(), list, revoke)
}

// createAdminToken prints only the token on standard output, for scripts. Notes go to standard error.
func (a secretCommands) createAdminToken() *cobra.Command {
	c := &cobra.Command{
		Use: "create NAME", Short: "Create an admin token and print it once", Args: terminal.Exactly("NAME"),
		Long: "Create and print a token for the admin API of all nodes. The cluster stores only its hash, " +
			"so it can't be shown again. Clients pass it in BOTNODE_ADMIN_TOKEN.\n\n" +
			"Rights:\n" +
			"  read      view everything that isn't secret\n" +
			"  operator  also move shards, drain nodes, change the configuration and use the key-value store\n" +
			"  admin     also create keys and tokens, rotate secrets and remove nodes\n" +
			"  deploy    read, restart and stop the bot, and run code on the nodes; not part of admin\n\n" +
			"Once a token exists, every request to any node requires one, even on loopback. " +
			"The first token must therefore have the admin right and no expiry.",
		Example: "  botnode admin-token create ops --right admin --out ops-token\n" +
			"  BOTNODE_ADMIN_TOKEN_FILE=ops-token botnode admin-token create grafana --right read",
	}
	name := c.Flags().String("right", "", "the token's `RIGHT`: read, operator, admin or deploy")
	input.FlagAlias(c, "rights", "right")
	life := c.Flags().Duration("ttl", 0, "how long the token is valid (default: until it is revoked)")
	input.CompleteFlag(c, "right", []string{"read", "operator", "admin", "deploy"})
	a.Remote(c, remote.CommandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		right, ok := fsm.ParseAdminRight(*name)
		if !ok {
			return terminal.Usagef("--right must be one of: read, operator, admin, deploy")
		}
		if *life != 0 && *life < time.Second {
			return terminal.Usagef("--ttl must be at least 1s")
		}
		t, err := client.CreateAdminToken(ctx, args[0], right, *life)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(a.ErrOut, "admin token %s (%s); %s\n", t.Name, t.Right, a.ShownOnce())
		a.Printf("%s\n", t.Token)
		return nil
	})
	return a.WithOut(c)
}
