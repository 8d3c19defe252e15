package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/discordcheck"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
)

func (a *app) doctorDiscord() *cobra.Command {
	c := &cobra.Command{
		Use: "discord CHANNEL", Short: "Check that Discord behaves as the guarantees assume",
		Args: terminal.Exactly("CHANNEL"),
		Long: "Check resumed sessions, nonces and deferred interactions with a test bot, in about three minutes. " +
			"CHANNEL is the ID or link of a text channel, where you are asked to click a button. No node is needed. " +
			"The command deletes its messages, and leaves the bot's commands alone. " +
			"Its report has no tokens, IDs or message texts. Exits with 1 if a check fails or can't finish.",
		Example: "  botnode doctor discord 1234567890123456789 --token-file token",
	}
	c.Flags().String("token-file", "", "`FILE` with the test bot's token (default: BOTNODE_TOKEN, then DISCORD_TOKEN)")
	c.Flags().String("discord-api", "", "base `URL` of the REST API (default: BOTNODE_DISCORD_API, then Discord's)")
	c.Flags().String("voice-channel", "", "ID or link of a voice `CHANNEL`, which the bot joins for a few seconds")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	click := c.Flags().Duration("click-timeout", time.Minute, "how long to wait for the click; 0 skips its checks")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.discordOptions(cmd.Flags(), args[0])
		if err != nil {
			return &terminal.UsageError{Err: err}
		}
		o.ClickTimeout = *click
		if o.ClickTimeout < 0 {
			return terminal.Usagef("--click-timeout must not be negative")
		}
		ctx, stop := a.untilSignal(cmd.Context())
		defer stop()
		d := &inspect.Doctor{Caller: a.Caller, Quiet: *asJSON}
		return d.Finish(examineDiscord(ctx, d, o, cmp.Or(a.o.Library, a.Version)))
	}
	return c
}

// channelLink matches what Discord's "Copy Link" puts before a channel's ID.
var channelLink = regexp.MustCompile(`^https://[\w.]+/channels/(\d+|@me)/`)

func (a *app) discordOptions(fs *pflag.FlagSet, channel string) (o discordcheck.Options, err error) {
	o.Channel, err = discord.ParseSnowflake(channelLink.ReplaceAllString(channel, ""))
	if err != nil || o.Channel == 0 { // not quoted, since it may be a misplaced token
		return o, errors.New("CHANNEL must be a channel's ID or link: right-click the channel, and choose Copy Link")
	}
	if voice := input.Text(fs, "voice-channel"); voice != "" {
		if o.VoiceChannel, err = discord.ParseSnowflake(channelLink.ReplaceAllString(voice, "")); err != nil {
			return o, errors.New("--voice-channel must be a channel's ID or link")
		}
	}
	api, _ := a.Env("BOTNODE_DISCORD_API")
	api = cmp.Or(api, rest.DefaultBaseURL)
	if fs.Changed("discord-api") {
		api = input.Text(fs, "discord-api")
	}
	if o.API, err = input.ParseAPI(api); err != nil {
		return o, fmt.Errorf("--discord-api: %w", err)
	}
	if a.o.Host != nil {
		o.Dial = a.o.Host.DialContext
	}
	o.Token, err = a.Env.BotToken(input.Text(fs, "token-file"), "BOTNODE_TOKEN", "DISCORD_TOKEN")
	if errors.Is(err, input.ErrNoToken) { // the advice in errNoToken only applies to starting a node
		err = errors.New("no bot token: set BOTNODE_TOKEN or DISCORD_TOKEN to a test bot's, or pass --token-file")
	}
	return o, err
}

// untilSignal returns a context that ends at the first signal. A second signal kills the process.
func (a *app) untilSignal(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	signals, release := a.start.Signals()
	go func() {
		defer release()
		select {
		case <-signals:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

func examineDiscord(ctx context.Context, d *inspect.Doctor, o discordcheck.Options, version string) error {
	target := "discord.com"
	if o.API != rest.DefaultBaseURL {
		target = "a custom --discord-api"
	}
	d.Pass("version", "version: %s on %s/%s, %s, against %s",
		terminal.OrDash(version), runtime.GOOS, runtime.GOARCH, time.Now().UTC().Format(time.DateOnly), target)
	o.Version = version
	o.Prompt = func(text string) { d.Caller.Warnf("%s\n", text) }
	o.Report = func(r discordcheck.Result) {
		switch r.Outcome {
		case discordcheck.Passed:
			d.Pass(r.Name, "%s: %s", r.Name, r.Message)
		case discordcheck.Failed:
			d.Fail(r.Name, r.Hint, "%s: %s", r.Name, r.Message)
		case discordcheck.NotChecked:
			message := fmt.Sprintf("%s: not checked: %s", r.Name, terminal.Visible(r.Message))
			d.Record(d.Caller.Style.Yellow("skip"), inspect.DoctorCheck{Name: r.Name, Skipped: true, Message: message})
		}
	}
	return discordcheck.Run(ctx, o)
}
