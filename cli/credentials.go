package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
)

// secretCommands manage tokens, keys and certificates.
type secretCommands struct{ *caller }

func (a secretCommands) joinTokens() *cobra.Command {
	create := &cobra.Command{
		Use: "create", Short: "Create a join token and print it once", Args: exactly(),
		Long: "Create and print a token that lets new nodes join this cluster. The cluster stores only its hash. " +
			"The token identifies the cluster, so a node never sends it to a different cluster. " +
			"Anyone who has it can join and read all of the cluster's data: keep it in a private file.",
		Example: "  botnode join-token create --out join-token\n" +
			"  botnode start --cluster-addr 10.0.0.2:7101 \\\n    --join 10.0.0.1:7101 --join-token-file join-token",
	}
	life := create.Flags().Duration("ttl", api.DefaultJoinTokenLife, "how long the token is valid")
	a.remote(create, commandTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		t, err := client.CreateJoinToken(ctx, *life)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(a.errOut, "join token %s, valid until %s; %s\n",
			t.ID, time.UnixMilli(t.ExpiresMS).Local().Format(time.DateTime), a.shownOnce())
		a.printf("%s\n", t.Token)
		return nil
	})
	a.withOut(create)
	list := query(a.caller, &cobra.Command{Use: "list", Short: "List the join tokens", Args: exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.JoinToken, error) {
			return c.JoinTokens(ctx)
		},
		func(tokens []api.JoinToken) {
			t := newTable(a.style, "id", "expires", ">nodes")
			for _, k := range tokens {
				expires := visible(time.UnixMilli(k.ExpiresMS).Local().Format(time.DateTime))
				if time.Now().UnixMilli() >= k.ExpiresMS {
					expires += " (expired)"
				}
				if k.Outdated {
					expires += a.style.yellow(" (invalidated by `botnode tls rotate`)")
				}
				t.add(k.ID, expires, fmt.Sprint(k.Used))
			}
			a.printf("%s", t)
		})
	revoke := a.act(&cobra.Command{Use: "revoke ID", Short: "Revoke a join token", Args: exactly("ID")},
		"join token %s is revoked",
		func(ctx context.Context, c *api.Client, args []string) error {
			return c.RevokeJoinToken(ctx, args[0])
		})
	return group("join-token", "Manage tokens that let new nodes join", []string{"join-tokens"}, create, list, revoke)
}

func (a secretCommands) tls() *cobra.Command {
	status := query(a.caller, &cobra.Command{
		Use: "status", Short: "Show the nodes' certificates and the progress of a rotation", Args: exactly(),
	},
		func(ctx context.Context, c *api.Client, _ []string) (api.TLS, error) { return c.TLS(ctx) }, a.showTLS)
	rotate := a.act(&cobra.Command{
		Use: "rotate", Short: "Rotate the cluster's CA, certificates and secret without downtime", Args: exactly(),
		Long: "Rotate the cluster's CA, all node certificates, the gossip key, and the secret that encrypts backups " +
			"and the bot's token. The cluster keeps running. The old keys are retired once every node has the new " +
			"ones; `botnode tls status` shows which nodes are still pending.",
	}, "rotation started; `botnode tls status` shows the progress",
		func(ctx context.Context, c *api.Client, _ []string) error { return c.RotateTLS(ctx) })
	return group("tls", "Manage the cluster's certificates and keys", nil, status, rotate, a.backupKey(), a.tlsCA())
}

func (a secretCommands) backupKey() *cobra.Command {
	c := &cobra.Command{
		Use: "backup-key", Short: "Print the key that decrypts the cluster's backups", Args: exactly(),
		Long: "Print the key that decrypts the cluster's backups. The key gives no access to the cluster. " +
			"Store it separately from the backups: " +
			"if all nodes are lost, you can't restore without it. `botnode tls rotate` creates a new key; " +
			"older backups still need the old one. With --out, the key is appended to those already in the file.",
		Example: "  botnode tls backup-key --out backup.key\n" +
			"  botnode backup inspect --key-file backup.key state.backup",
	}
	a.remote(c, readTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		keys, err := client.BackupKey(ctx)
		if path := c.Flag("out").Value.String(); err == nil && path != "" {
			keys, err = withKey(path, keys)
			a.appends = true
		}
		if err == nil {
			a.printf("%s\n", keys)
		}
		return err
	})
	return a.withOut(c)
}

func (a secretCommands) showTLS(t api.TLS) {
	if !t.Enabled {
		a.printf("this cluster doesn't use TLS between nodes\n")
		return
	}
	facts := [][2]any{{"key version", fmt.Sprint(t.Epoch)}}
	if t.Next != 0 {
		facts = append(facts, [2]any{"rotation", a.style.yellow(fmt.Sprintf("to key version %d", t.Next))})
	}
	for _, x := range t.Authorities {
		facts = append(facts, [2]any{fmt.Sprintf("CA %d", x.Epoch), x.Fingerprint})
	}
	a.printFields(facts)
	table := newTable(a.style, "node", ">keys", ">certificate", "until", "")
	for _, m := range t.Members {
		note := painted("")
		if m.Behind {
			note = a.style.yellow("rotation pending")
		}
		if time.Until(m.NotAfter) < 14*24*time.Hour {
			note = a.style.red("certificate expires soon")
		}
		table.add(m.ID, fmt.Sprint(m.Holds), fmt.Sprint(m.Certificate), m.NotAfter.Local().Format(time.DateTime), note)
	}
	a.printf("\n%s", table)
}
