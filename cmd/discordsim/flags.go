package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// errArgs says that the arguments don't make sense.
var errArgs = errors.New("invalid arguments")

// settings are what the flags say.
type settings struct {
	sim.Options
	jsonLog  bool
	certFile string // where the certificate is written; "" without TLS
}

// options parses the flags. The token is not a flag, because process lists show flags.
func options(args []string) (o settings, err error) {
	o.Token = os.Getenv("DISCORDSIM_TOKEN")
	f := flag.NewFlagSet("discordsim", flag.ContinueOnError)
	f.Usage = func() { usage(f) }
	intFlags(f, &o.Options)
	durationFlags(f, &o.Options)
	switchFlags(f, &o.Options)
	f.BoolVar(&o.OneToken, "one-token", false,
		"accept only one bot token: DISCORDSIM_TOKEN if set, otherwise the one shown by GET /_sim/info")
	f.BoolVar(&o.NewApplication, "new-application", false,
		"start with privileged intents disabled; requesting one closes the connection with code 4014")
	f.BoolVar(&o.Varied, "varied", false,
		"give guilds realistic, varied sizes and contents; -members is then the mean number of members")
	f.BoolVar(&o.AllRights, "all-rights", false, "disable permission checks for the bot and for users")
	f.Uint64Var((*uint64)(&o.BotPermissions), "bot-permissions", 0,
		"permission bits of the bot's role (default all but Administrator and Bypass Slowmode)")
	f.BoolVar(&o.EntryPoint, "entry-point", false,
		"give the simulated application a Discord Activity, with the Entry Point command that launches it")
	f.DurationVar(&o.Latency, "latency", 100*time.Millisecond, "latency of each REST request; 0 for none")
	f.DurationVar(&o.RoundTrip, "round-trip", 0, "network round-trip time added to connections and responses")
	f.DurationVar(&o.LatencyMax, "latency-max", 0,
		"maximum latency: each request takes a random time between -latency and this value")
	f.StringVar(&o.Addr, "addr", "127.0.0.1:0", "address to listen on")
	f.Int64Var(&o.Seed, "seed", 1, "random seed for the simulated guilds and events")
	f.Int64Var(&o.DisallowedIntents, "disallowed-intents", 0, "bit mask of intents to reject with close code 4014")
	f.BoolVar(&o.Compress, "compress", true, "compress the API's responses for clients that accept gzip")
	f.StringVar(&o.certFile, "tls", "",
		"serve HTTPS with HTTP/2, as discord.com does, and write the new certificate to this `file`")
	f.BoolVar(&o.jsonLog, "log", false, "write JSON logs to standard error")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("%w: unexpected argument %q", errArgs, f.Arg(0))
	}
	if o.Latency < 0 || o.LatencyMax < 0 {
		return o, fmt.Errorf("%w: -latency and -latency-max can't be negative", errArgs)
	}
	if o.Latency == 0 {
		o.Latency = -1 // in Options, zero means the default
	}
	return o, nil
}

func intFlags(f *flag.FlagSet, o *sim.Options) {
	ints := []struct {
		v          *int
		name, help string
	}{
		{&o.Guilds, "guilds", "number of guilds (default 2)"},
		{&o.Members, "members", "members per guild (default 50)"},
		{&o.Channels, "channels", "text channels per guild (default 4)"},
		{&o.VoiceChannels, "voice-channels", "voice channels per guild (default 1)"},
		{&o.Roles, "roles", "roles per guild (default 5)"},
		{&o.Shards, "shards", "shard count to recommend (default 1)"},
		{&o.GuildsPerShard, "guilds-per-shard",
			"raise the recommended shard count when a shard would have more than this many guilds"},
		{
			&o.MaxGuildsPerShard, "max-guilds-per-shard",
			"maximum guilds per shard; a shard with more gets close code 4011 (default 2500)",
		},
		{&o.ShardMultiple, "shard-multiple",
			"reject a shard count that isn't a multiple of this number, with close code 4010"},
		{&o.MaxConcurrency, "max-concurrency", "number of shards that may identify at once (default 1)"},
		{&o.SessionStarts, "session-starts", "daily IDENTIFY limit (default 1000)"},
		{&o.SessionStartsUsed, "session-starts-used", "number of IDENTIFYs that count as already used today"},
		{
			&o.ReplayBuffer, "replay-buffer",
			"number of events that a session keeps to replay on RESUME; " +
				"negative for no limit (default 75 per guild, at least 100 and at most 3500)",
		},
		{&o.CommandLimit, "command-limit",
			"maximum gateway payloads that a client may send per connection in 60 s (default 120)"},
		{&o.GlobalLimit, "global-limit",
			"global rate limit, in REST requests per second; negative for no limit (default 50)"},
		{&o.InvalidLimit, "invalid-limit",
			"number of invalid requests after which the client's IP address is banned (default 10000)"},
		{&o.PadMessages, "pad", "pad message events to this size in bytes"},
		{&o.SeqHoles, "seq-holes", "percentage of events that skip a sequence number"},
		{&o.SeqRepeats, "seq-repeats", "percentage of events that are sent twice"},
		{
			&o.ExpiredCode, "expired-code",
			"close code to send when a client resumes an unknown session; 1005 closes without a code (default: " +
				"send Invalid Session instead)",
		},
		{&o.HeartbeatCode, "heartbeat-code", "close code for missed heartbeats (default 4000)"},
		{&o.ChannelType, "channel-type", "channel type of randomly generated channels (default 0, text)"},
		{&o.ReplacedCode, "replaced-code",
			"close code sent to a session's old connection when a new connection resumes it (default 4000)"},
	}
	for _, x := range ints {
		f.IntVar(x.v, x.name, 0, x.help)
	}
}

func durationFlags(f *flag.FlagSet, o *sim.Options) {
	f.DurationVar(&o.IdentifyWindow, "identify-window", 0,
		"minimum time between IDENTIFYs in one rate limit bucket (default 5s)")
	f.DurationVar(&o.IdentifyLate, "identify-late", 0,
		"maximum random delay before an IDENTIFY counts against the rate limit")
	f.DurationVar(&o.HeartbeatInterval, "heartbeat-interval", 0, "heartbeat interval sent in HELLO (default 41.25s)")
	f.DurationVar(&o.HeartbeatTolerance, "heartbeat-tolerance", 0,
		"how late a heartbeat may be before the connection is closed (default half the interval)")
	f.DurationVar(&o.ResumeWindow, "resume-window", 0, "how long a disconnected session can be resumed (default 3m)")
	f.DurationVar(&o.NonceWindow, "nonce-window", 0, "how long message nonces are remembered (default 5m)")
	f.DurationVar(&o.MemberRequestWindow, "member-request-window", 0,
		"minimum time between requests for all members of a guild (default 30s)")
	f.DurationVar(&o.InvalidWindow, "invalid-window", 0,
		"time window in which invalid requests count toward a ban; also the length of the ban (default 10m)")
}

func switchFlags(f *flag.FlagSet, o *sim.Options) {
	f.BoolVar(&o.NoRouteLimits, "no-route-limits", false, "disable per-route rate limits")
	f.BoolVar(&o.TrimOnHeartbeat, "trim-on-heartbeat", false,
		"drop events from the replay buffer once a heartbeat acknowledges them")
	f.BoolVar(&o.SilentTruncate, "silent-truncate", false, "accept a RESUME even if the replay buffer has lost events")
	f.BoolVar(&o.ResumedNotBuffered, "resumed-not-buffered", false,
		"don't replay earlier RESUMED events when a session resumes")
	f.BoolVar(&o.RefusedIdentifyFree, "refused-identify-free", false,
		"don't count rejected IDENTIFYs against the daily limit")
	f.BoolVar(&o.NoTokenReset, "no-token-reset", false,
		"don't invalidate the bot token when the daily IDENTIFY limit is exceeded")
	f.BoolVar(&o.GuildCreateUnavailable, "guild-create-unavailable", false,
		"before each guild's full GUILD_CREATE, send one that marks the guild as unavailable")
	f.BoolVar(&o.NoEcho, "no-echo", false, "send no MESSAGE_CREATE for the bot's own messages")
	f.BoolVar(&o.NonceOff, "nonce-off", false, "ignore enforce_nonce")
	f.BoolVar(&o.NoncePerChannel, "nonce-per-channel", false,
		"deduplicate message nonces per channel instead of per author")
	f.BoolVar(&o.DeletedNonceFree, "deleted-nonce-free", false, "allow reusing the nonce of a deleted message")
	f.BoolVar(&o.ExpiredSilent, "expired-silent", false, "don't respond to a RESUME of an unknown session")
	f.BoolVar(&o.ResumeNeedsSameAddress, "resume-needs-same-address", false,
		"close a RESUME with 4000 unless it comes from the IP address that started the session")
	f.BoolVar(&o.SameSessionID, "same-session-id", false, "give all sessions of a shard the same id")
	f.BoolVar(&o.ThreadDeletes, "thread-deletes", false, "send THREAD_DELETE for the threads of a deleted channel")
	f.BoolVar(&o.ThreadChannels, "thread-channels", false, "also send CHANNEL_UPDATE when a thread changes")
	f.BoolVar(&o.ChannelInfoFields, "channel-info-fields", false,
		"close with 4002 if a channel info request (op 43) lists no fields")
	f.BoolVar(&o.FixedWindows, "fixed-windows", false,
		"reset rate limit buckets all at once instead of refilling them gradually")
}

func usage(f *flag.FlagSet) {
	_, _ = io.WriteString(f.Output(), `discordsim is a simulated Discord on loopback. It prints the URL of its API, for
--discord-api, and serves until SIGTERM. It accepts any bot token (such as any
value of BOTNODE_TOKEN), unless DISCORDSIM_TOKEN or -one-token is set.

`+driving("http://127.0.0.1:PORT", "")+`
Flags:
`)
	f.PrintDefaults()
}

// driving returns help on acting as a user of the simulated Discord at url, and on its other controls.
// certFile is "" without TLS.
func driving(url, certFile string) string {
	curl := "curl"
	trust := ""
	if certFile != "" {
		quoted := "'" + strings.ReplaceAll(certFile, "'", `'\''`) + "'"
		curl += " --cacert " + quoted
		trust = "On Linux, nodes trust this simulator if they are started with SSL_CERT_FILE=" + quoted + ".\n"
	}
	return trust + fmt.Sprintf(`Write a message, run a slash command, and see the answer:
  %[2]s -d '{"content":"!ping","wait_ms":3000}' %[1]s/_sim/say
  %[2]s -d '{"name":"hello","wait_ms":3000}' %[1]s/_sim/interact
Disallow intents, as in Discord's developer portal ("none" allows all):
  %[2]s -d '{"disallowed":"message_content"}' %[1]s/_sim/intents
Command options use Discord's format: "options":[{"name":"what","type":3,"value":"tea"}].
To delete a channel, POST {"id":"ID","delete":true} to /_sim/channel. To close a user's DMs, POST
{"user":"ID","closed":true} to /_sim/dms.
Other endpoints under /_sim/: GET info, ledger, requests; POST load, fault, latency, guild, token,
permissions, channel, dms, react, edit (docs/design/sim.md).
`, url, curl)
}
