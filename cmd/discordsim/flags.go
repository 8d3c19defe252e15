package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// errArgs says that the arguments don't make sense.
var errArgs = errors.New("bad arguments")

// options parses the flags. The token is not a flag, because process lists show flags.
func options(args []string) (o sim.Options, jsonLog bool, err error) {
	o.Token = os.Getenv("DISCORDSIM_TOKEN")
	f := flag.NewFlagSet("discordsim", flag.ContinueOnError)
	f.Usage = func() { usage(f) }
	ints := []struct {
		v          *int
		name, help string
	}{
		{&o.Guilds, "guilds", "number of guilds (default 2)"},
		{&o.Members, "members", "members of each guild (default 50)"},
		{&o.Channels, "channels", "text channels of each guild (default 4)"},
		{&o.VoiceChannels, "voice-channels", "voice channels of each guild (default 1)"},
		{&o.Roles, "roles", "roles of each guild (default 5)"},
		{&o.Shards, "shards", "recommended shards (default 1)"},
		{&o.GuildsPerShard, "guilds-per-shard", "recommend more shards when one would have more guilds"},
		{&o.MaxGuildsPerShard, "max-guilds-per-shard", "close with 4011 for a shard with more guilds (default 2500)"},
		{&o.ShardMultiple, "shard-multiple", "close with 4010 unless the shard count is a multiple"},
		{&o.MaxConcurrency, "max-concurrency", "identify keys (default 1)"},
		{&o.SessionStarts, "session-starts", "daily budget of IDENTIFYs (default 1000)"},
		{&o.SessionStartsUsed, "session-starts-used", "how many of them are gone"},
		{&o.ReplayBuffer, "replay-buffer", "events kept for replay; 0 is the formula of 2016, negative unbounded"},
		{&o.CommandLimit, "command-limit", "payloads a connection may send in 60 s (default 120)"},
		{&o.GlobalLimit, "global-limit", "REST requests a second (default 50), negative for none"},
		{&o.InvalidLimit, "invalid-limit", "invalid requests until an address is banned (default 10000)"},
		{&o.PadMessages, "pad", "size in bytes that message events are padded to"},
		{&o.SeqHoles, "seq-holes", "percentage of events before which a sequence is skipped"},
		{&o.SeqRepeats, "seq-repeats", "percentage of events that are written twice"},
		{&o.ExpiredCode, "expired-code", "close a RESUME of an unknown session with this code (1005 for none) instead of op 9"},
		{&o.HeartbeatCode, "heartbeat-code", "close code for missed heartbeats (default 4000)"},
		{&o.ChannelType, "channel-type", "type of the channels that random changes make (default 0, text)"},
		{&o.ReplacedCode, "replaced-code", "close code for the old connection of a resumed session (default 4000)"},
	}
	for _, x := range ints {
		f.IntVar(x.v, x.name, 0, x.help)
	}
	for name, x := range map[string]*time.Duration{
		"identify-window": &o.IdentifyWindow, "identify-late": &o.IdentifyLate, "heartbeat-interval": &o.HeartbeatInterval,
		"heartbeat-tolerance": &o.HeartbeatTolerance, "resume-window": &o.ResumeWindow, "nonce-window": &o.NonceWindow,
		"member-request-window": &o.MemberRequestWindow, "invalid-window": &o.InvalidWindow,
	} {
		f.DurationVar(x, name, 0, "see the option of the same name; 0 is Discord's value")
	}
	for name, x := range map[string]*bool{
		"no-route-limits": &o.NoRouteLimits, "trim-on-heartbeat": &o.TrimOnHeartbeat, "silent-truncate": &o.SilentTruncate,
		"resumed-not-buffered": &o.ResumedNotBuffered, "refused-identify-free": &o.RefusedIdentifyFree,
		"no-token-reset": &o.NoTokenReset, "guild-create-unavailable": &o.GuildCreateUnavailable, "no-echo": &o.NoEcho,
		"nonce-off": &o.NonceOff, "nonce-per-channel": &o.NoncePerChannel, "deleted-nonce-free": &o.DeletedNonceFree,
		"expired-silent": &o.ExpiredSilent, "same-session-id": &o.SameSessionID,
		"thread-deletes": &o.ThreadDeletes, "thread-channels": &o.ThreadChannels, "channel-info-fields": &o.ChannelInfoFields, "fixed-windows": &o.FixedWindows,
	} {
		f.BoolVar(x, name, false, "a behaviour of Discord, see the switch of the same name")
	}
	f.BoolVar(&o.OneToken, "one-token", false, "take one token only: that of DISCORDSIM_TOKEN, else the one that GET /_sim/info tells")
	f.BoolVar(&o.NewApplication, "new-application", false, "nobody has switched on privileged intents: asking for one closes with 4014")
	f.BoolVar(&o.Varied, "varied", false, "guilds differ as real ones do, and -members is their mean")
	f.BoolVar(&o.AllRights, "all-rights", false, "the bot may do everything, and users are refused nothing")
	f.Uint64Var((*uint64)(&o.BotPermissions), "bot-permissions", 0,
		"permission bits of the bot's role (default all but Administrator and Bypass Slowmode)")
	f.BoolVar(&o.EntryPoint, "entry-point", false, "the application has an Activity, and so an Entry Point command")
	f.DurationVar(&o.Latency, "latency", 100*time.Millisecond, "time that a REST request takes; 0 for none")
	f.DurationVar(&o.RoundTrip, "round-trip", 0, "how far away the server is: connections and answers take so much longer")
	f.DurationVar(&o.LatencyMax, "latency-max", 0, "if longer than -latency, each request takes a random time between the two")
	f.StringVar(&o.Addr, "addr", "127.0.0.1:0", "address to listen on")
	f.Int64Var(&o.Seed, "seed", 1, "seed of the random changes")
	f.Int64Var(&o.DisallowedIntents, "disallowed-intents", 0, "intents that close with 4014")
	f.BoolVar(&jsonLog, "log", false, "write JSON logs to standard error")
	if err := f.Parse(args); err != nil {
		return o, false, err
	}
	if f.NArg() > 0 {
		return o, false, fmt.Errorf("%w: %q isn't a flag", errArgs, f.Arg(0))
	}
	if o.Latency < 0 || o.LatencyMax < 0 {
		return o, false, fmt.Errorf("%w: -latency and -latency-max can't be negative; 0 is none", errArgs)
	}
	if o.Latency == 0 {
		o.Latency = -1 // in Options, zero means the default
	}
	return o, jsonLog, nil
}

func usage(f *flag.FlagSet) {
	_, _ = io.WriteString(f.Output(), `discordsim is a simulated Discord on loopback. It prints the URL of its API, for
--discord-api, and serves until SIGTERM. Any token will do, in BOTNODE_TOKEN for
instance, unless DISCORDSIM_TOKEN or -one-token asks for a certain one.

`+driving("http://127.0.0.1:PORT")+`
Flags:
`)
	f.PrintDefaults()
}

// driving returns help on acting as a user of the simulated Discord at url, and on its other controls.
func driving(url string) string {
	return fmt.Sprintf(`Write a message, run a slash command, and see the answer:
  curl -d '{"content":"!ping","wait_ms":3000}' %[1]s/_sim/say
  curl -d '{"name":"hello","wait_ms":3000}' %[1]s/_sim/interact
Say which intents the application may not ask for, as in Discord's portal ("none" allows all):
  curl -d '{"disallowed":"message_content"}' %[1]s/_sim/intents
A command's options are as Discord sends them: "options":[{"name":"what","type":3,"value":"tea"}].
Delete a channel with {"id":"ID","delete":true} to /_sim/channel, and close a user's DMs with
{"user":"ID","closed":true} to /_sim/dms.
More: GET info, ledger, requests; POST load, fault, latency, guild, token,
permissions, channel, dms, react, edit (docs/design/sim.md).
`, url)
}
