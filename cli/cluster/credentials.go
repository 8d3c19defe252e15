package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// secretCommands manage tokens, keys and certificates.
type secretCommands struct{ *remote.Caller }

func (a secretCommands) joinTokens() *cobra.Command {
	create := &cobra.Command{
		Use: "create", Short: "Create a join token and print it once", Args: terminal.Exactly(),
		Long: "Create and print a token that lets new nodes join this cluster. The cluster stores only its hash. " +
			"The token identifies the cluster, so a node never sends it to a different cluster. " +
			"Anyone who has it can join and read all of the cluster's data: keep it in a private file.",
		Example: "  botnode join-token create --out join-token\n" +
			"  botnode start --cluster-addr 10.0.0.2:7101 \\\n    --join 10.0.0.1:7101 --join-token-file join-token",
	}
	life := create.Flags().Duration("ttl", api.DefaultJoinTokenLife, "how long the token is valid")
	a.Remote(create, remote.CommandTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		t, err := client.CreateJoinToken(ctx, *life)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(a.ErrOut, "join token %s, valid until %s; %s\n",
			t.ID, time.UnixMilli(t.ExpiresMS).Local().Format(time.DateTime), a.ShownOnce())
		a.Printf("%s\n", t.Token)
		return nil
	})
	a.WithOut(create)
	list := remote.Query(a.Caller, &cobra.Command{Use: "list", Short: "List the join tokens", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.JoinToken, error) {
			return c.JoinTokens(ctx)
		},
		func(tokens []api.JoinToken) {
			t := terminal.NewTable(a.Style, "id", "expires", ">nodes")
			for _, k := range tokens {
				expires := terminal.Visible(time.UnixMilli(k.ExpiresMS).Local().Format(time.DateTime))
				if time.Now().UnixMilli() >= k.ExpiresMS {
					expires += " (expired)"
				}
				if k.Outdated {
					expires += a.Style.Yellow(" (invalidated by `botnode tls rotate`)")
				}
				t.Add(k.ID, expires, fmt.Sprint(k.Used))
			}
			a.Printf("%s", t)
		})
	revoke := a.Act(&cobra.Command{Use: "revoke ID", Short: "Revoke a join token", Args: terminal.Exactly("ID")},
		"join token %s is revoked",
		func(ctx context.Context, c *api.Client, args []string) error {
			return c.RevokeJoinToken(ctx, args[0])
		})
	return terminal.Group("join-token", "Manage tokens that let new nodes join", []string{"join-tokens"}, create, list,
		revoke)
}

func (a secretCommands) tls() *cobra.Command {
	status := remote.Query(a.Caller, &cobra.Command{
		Use: "status", Short: "Show the nodes' certificates and the progress of a rotation", Args: terminal.Exactly(),
	},
		func(ctx context.Context, c *api.Client, _ []string) (api.TLS, error) { return c.TLS(ctx) }, a.showTLS)
	rotate := a.Act(&cobra.Command{
		Use: "rotate", Short: "Rotate the cluster's CA, certificates and secret without downtime",
		Args: terminal.Exactly(),
		Long: "Rotate the cluster's CA, all node certificates, the gossip key, and the secret that encrypts backups " +
			"and the bot's token. The cluster keeps running. The old keys are retired once every node has the new " +
			"ones; `botnode tls status` shows which nodes are still pending.",
	}, "rotation started; `botnode tls status` shows the progress",
		func(ctx context.Context, c *api.Client, _ []string) error { return c.RotateTLS(ctx) })
	return terminal.Group("tls", "Manage the cluster's certificates and keys", nil, status, rotate, a.backupKey(),
		a.tlsCA())
}

func (a secretCommands) backupKey() *cobra.Command {
	c := &cobra.Command{
		Use: "backup-key", Short: "Print the key that decrypts the cluster's backups", Args: terminal.Exactly(),
		Long: "Print the key that decrypts the cluster's backups. The key gives no access to the cluster. " +
			"Store it separately from the backups: " +
			"if all nodes are lost, you can't restore without it. `botnode tls rotate` creates a new key; " +
			"older backups still need the old one. With --out, the key is appended to those already in the file.",
		Example: "  botnode tls backup-key --out backup.key\n" +
			"  botnode backup inspect --key-file backup.key state.backup",
	}
	a.Remote(c, remote.ReadTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		keys, err := client.BackupKey(ctx)
		if path := c.Flag("out").Value.String(); err == nil && path != "" {
			keys, err = backup.WithKey(path, keys)
			a.Appends = true
		}
		if err == nil {
			a.Printf("%s\n", keys)
		}
		return err
	})
	return a.WithOut(c)
}

func (a secretCommands) showTLS(t api.TLS) {
	if !t.Enabled {
		a.Printf("this cluster doesn't use TLS between nodes\n")
		return
	}
	facts := [][2]any{{"key version", fmt.Sprint(t.Epoch)}}
	if t.Next != 0 {
		facts = append(facts, [2]any{"rotation", a.Style.Yellow(fmt.Sprintf("to key version %d", t.Next))})
	}
	for _, x := range t.Authorities {
		facts = append(facts, [2]any{fmt.Sprintf("CA %d", x.Epoch), x.Fingerprint})
	}
	a.PrintFields(facts)
	table := terminal.NewTable(a.Style, "node", ">keys", ">certificate", "until", "")
	for _, m := range t.Members {
		note := terminal.Painted("")
		if m.Behind {
			note = a.Style.Yellow("rotation pending")
		}
		if time.Until(m.NotAfter) < 14*24*time.Hour {
			note = a.Style.Red("certificate expires soon")
		}
		table.Add(m.ID, fmt.Sprint(m.Holds), fmt.Sprint(m.Certificate), m.NotAfter.Local().Format(time.DateTime), note)
	}
	a.Printf("\n%s", table)
}

func (a secretCommands) tlsCA() *cobra.Command {
	return a.WithOut(a.Remote(&cobra.Command{
		Use: "ca", Short: "Print the cluster's CA certificates", Args: terminal.Exactly(),
		Long: "Print the cluster's CA certificates (PEM), for use with --http-ca and other admin API clients. " +
			"They are not secret. `botnode tls rotate` creates a new CA: " +
			"this command prints the old and the new CA during the rotation, and only the new one afterwards.",
		Example: "  botnode tls ca --out ca.pem\n  botnode status --http https://10.0.0.2:7201 --http-ca ca.pem",
	}, remote.ReadTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		t, err := client.TLS(ctx)
		if err != nil {
			return err
		}
		if !t.Enabled || len(t.Authorities) == 0 {
			return fmt.Errorf("%w: the node isn't in a cluster yet, or its cluster doesn't use TLS", errs.ErrNotFound)
		}
		for _, x := range t.Authorities {
			a.Printf("%s", x.Certificate)
		}
		return nil
	}))
}
