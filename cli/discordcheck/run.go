package discordcheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

const (
	// timeout bounds each request, and each wait for the gateway.
	timeout = 15 * time.Second
	// minSessionStarts is well above what a run can use. Discord resets the token of a bot that exceeds its limit.
	minSessionStarts = 20
)

var errInterrupted = errors.New("interrupted")

// Options configure a run. Only VoiceChannel, ClickTimeout and Dial may be zero.
type Options struct {
	API     string // base URL of the REST API
	Token   string
	Channel discord.Snowflake
	Version string // of the program, for the header User-Agent
	// VoiceChannel is a voice channel in the guild of Channel. With 0, the bot joins none.
	VoiceChannel discord.Snowflake
	// ClickTimeout is how long the user has to click the button. With 0, no button is posted.
	ClickTimeout time.Duration
	// Prompt tells the user what to do or to wait for. Its texts aren't part of the report.
	Prompt func(text string)
	// Report receives each result as soon as it is known.
	Report func(Result)
	// Dial replaces the TCP dial.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// checker is the state of one run. One goroutine uses it.
type checker struct {
	Options
	api      *client
	sessions sessions
	notice   message // edited to cause events
	edits    int
	repeated message // sent again under its nonce
	click    click
}

// Run runs the checks, and cleans up even if ctx has ended. It returns an error only if the checks couldn't all be run.
// A check that fails is passed to Options.Report, and is no error.
func Run(ctx context.Context, o Options) error {
	api, err := newClient(o)
	if err != nil {
		return err
	}
	defer api.transport.Close()
	c := &checker{
		Options: o, api: api, sessions: sessions{token: o.Token, userAgent: discord.UserAgent(o.Version), dial: o.Dial},
	}
	defer c.cleanUp(context.WithoutCancel(ctx))
	if err = c.prepare(ctx); err == nil {
		err = c.runChecks(ctx)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return errInterrupted
	}
	return errors.New(c.describe(err))
}

// prepare finds mistakes in the setup, so that they aren't reported as Discord's.
func (c *checker) prepare(ctx context.Context) error {
	bot, err := c.api.do(ctx, http.MethodGet, "/gateway/bot", nil)
	if refusalOf(err).status == http.StatusNotFound {
		return withCure(err, "check --discord-api, which ends in /api/v10")
	}
	if err != nil {
		return withCure(err, "copy the token from the application's Bot page")
	}
	left := bot.Get("session_start_limit.remaining")
	if !left.Exists() {
		return errors.New("the response to GET /gateway/bot isn't Discord's: check --discord-api")
	}
	if left.Int() < minSessionStarts {
		return fmt.Errorf("the bot has only %d session starts left today: use another bot, or wait a day", left.Int())
	}
	channel, err := c.api.do(ctx, http.MethodGet, "/channels/"+c.Channel.String(), nil)
	if err != nil {
		return withCure(err, "check the channel's ID, and that the bot is in its server and has View Channel")
	}
	guild := discord.Snowflake(channel.Get("guild_id").Uint())
	if guild == 0 {
		return errors.New("the channel isn't in a server: use a server's text channel")
	}
	if c.notice, err = c.sendNew(ctx); err != nil {
		return withCure(err, "use a text channel in which the bot has Send Messages")
	}
	c.sessions.url = bot.Get("url").Str
	c.sessions.guild = guild
	c.sessions.shards = max(int(bot.Get("shards").Int()), 1)
	_, err = c.sessions.live(ctx)
	return err
}

func withCure(err error, cure string) error {
	if is[*tls.CertificateVerificationError](err) {
		return fmt.Errorf("%w: to trust a proxy or the simulator, name its certificate's file in SSL_CERT_FILE", err)
	}
	if is[refusal](err) {
		return fmt.Errorf("%w: %s", err, cure)
	}
	return err
}

func (c *checker) runChecks(ctx context.Context) error {
	unfinished := 0
	for _, check := range checks {
		r := Result{Name: check.name}
		err := ctx.Err()
		if err == nil {
			r.Message, err = check.run(c, ctx)
		}
		switch {
		case err == nil:
			r.Outcome = Passed
		case is[failure](err):
			r.Outcome = Failed
			r.Message = c.describe(err)
			r.Hint = check.hint
		case is[skip](err):
			r.Message = err.Error()
		default:
			r.Message = c.describe(err)
			unfinished++
		}
		c.Report(r)
	}
	if unfinished > 0 {
		return fmt.Errorf("%s couldn't finish: run the command again", plural.Of(unfinished, "check"))
	}
	return nil
}

// describe returns an error's text without tokens, and without the addresses of a connection.
func (c *checker) describe(err error) string {
	if errors.Is(err, context.Canceled) {
		return errInterrupted.Error()
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = fmt.Errorf("can't reach Discord: %w", op.Err)
	}
	return redact.New([]string{c.Token, c.click.token})(err.Error())
}

func (c *checker) cleanUp(ctx context.Context) {
	defer c.sessions.close(ctx)
	r := Result{Name: "cleanup", Outcome: Passed, Message: "the messages of this run are deleted"}
	if err := c.api.deleteCreated(ctx); err != nil {
		r.Outcome = Failed
		r.Message = "messages may be left: " + c.describe(err)
		r.Hint = "delete them in the channel"
	} else if len(c.api.created) == 0 {
		return
	}
	c.Report(r)
}
