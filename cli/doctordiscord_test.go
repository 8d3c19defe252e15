package cli

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// discordHost is a Host that reaches only a network in memory.
type discordHost struct {
	start.Host
	network *memnet.Host
	signals chan os.Signal
}

func (h discordHost) Signals() <-chan os.Signal { return h.signals }

func (h discordHost) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return h.network.DialContext(ctx, network, addr)
}

func TestDoctorDiscord(t *testing.T) {
	for name, c := range map[string]struct {
		args                     string
		nonceOff, ctrlC, noToken bool
		code                     int
		out, errOut              string
	}{
		"nobody clicks": {args: "CHANNEL", out: "skip deferral: not checked: no click arrived", errOut: "click the button"},
		"a link":        {args: "https://discord.com/channels/1/CHANNEL --json", out: `"skipped": true`},
		"a failure":     {args: "CHANNEL", nonceOff: true, code: 1, out: "FAIL nonce: ", errOut: "2 failed checks"},
		"Ctrl-C":        {args: "CHANNEL", ctrlC: true, code: 1, out: "ok   cleanup: ", errOut: "interrupted"},
		"no token":      {args: "CHANNEL", noToken: true, code: 2, errOut: "no bot token"},
		"no channel":    {args: "TOKEN", code: 2, errOut: "Copy Link"},
		"a bad address": {args: "CHANNEL --discord-api nowhere", code: 2, errOut: "--discord-api"},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			host := discordHost{network: memnet.New().Host(), signals: make(chan os.Signal, 1)}
			s := sim.New(sim.Options{Listener: simtest.Listen(t, host.network), Switches: sim.Switches{NonceOff: c.nonceOff}})
			must(t, s.Start())
			defer s.Close()
			vars := map[string]string{"BOTNODE_DISCORD_API": s.APIURL(), "BOTNODE_TOKEN": s.Token()}
			if c.noToken {
				delete(vars, "BOTNODE_TOKEN")
			}
			if c.ctrlC {
				time.AfterFunc(10*time.Second, func() { host.signals <- os.Interrupt })
			}
			channel := s.TextChannels(s.GuildIDs()[0])[0]
			line := strings.NewReplacer("CHANNEL", channel.String(), "TOKEN", s.Token()).Replace("doctor discord " + c.args)
			var out, errOut strings.Builder
			code := Run(t.Context(), Options{
				Args: strings.Fields(line), Stdout: &out, Stderr: &errOut, LookupEnv: env(vars), Host: host,
			})
			all := out.String() + errOut.String()
			if code != c.code || !strings.Contains(out.String(), c.out) || !strings.Contains(errOut.String(), c.errOut) {
				t.Errorf("exit code %d:\n%s", code, all)
			}
			if strings.Contains(all, s.Token()) || strings.Contains(all, channel.String()) {
				t.Errorf("the output has the token or the channel:\n%s", all)
			}
			if strings.Contains(line, "--json") && !json.Valid([]byte(out.String())) {
				t.Errorf("not JSON:\n%s", &out)
			}
			if left := s.History(channel); len(left) > 0 {
				t.Errorf("messages are left: %s", left)
			}
		})
	}
}
