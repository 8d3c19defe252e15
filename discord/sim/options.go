package sim

import (
	"cmp"
	"crypto/tls"
	"net"
	"time"
)

// Options says what the simulated Discord looks like. The zero value of every
// field is a usable default; negative numbers switch a limit off.
type Options struct {
	// Addr is the listen address; default a free loopback port.
	Addr string
	// Listener is used instead of Addr if it is set; Close closes it.
	Listener net.Listener
	// Token, if set, is the only bot token that is accepted, without "Bot ". By default any token
	// is accepted, and none is stored.
	Token string
	// OneToken accepts only Server.Token, even if Token is empty.
	OneToken bool

	// Guilds is the number of guilds; default 2.
	Guilds int
	// Members is the number of members of each guild, the bot included; default 50.
	Members int
	// GuildSizes overrides Members for the first guilds.
	GuildSizes []int
	// Channels is the number of text channels of each guild; default 4.
	Channels int
	// VoiceChannels is the number of voice channels of each guild; default 1.
	VoiceChannels int
	// Roles is the number of roles of each guild, @everyone included; default 5. The bot's role and the
	// moderators' come on top.
	Roles int
	// Emojis is the number of custom emojis of each guild; default 2.
	Emojis int
	// Threads is the number of active threads of each guild; default 1.
	Threads int
	// Presences is the number of members of each guild that are online; default 5.
	Presences int
	// Bare leaves out what each guild has on top of these numbers: a category with an announcement channel, a forum and
	// a stage, a stage instance and its speaker, a sticker, a sound, a scheduled event and the boosters' role.
	// It is for measurements that name their guilds' size.
	Bare bool
	// Varied makes guilds differ as real ones do, for measurements. Each has 5 to 50 channels, 3 to 38 roles, up to
	// 40 emojis and nothing else, whatever the fields above say. Members is the mean of a log-normal distribution, and
	// a tenth of them are online. Ids come from ten years, and names and hashes don't repeat.
	Varied bool
	// Seed makes the world and its random changes repeatable; default 1.
	Seed int64

	// BotPermissions are those of the bot's role, which add to those of @everyone. The default is all but
	// Administrator and BypassSlowMode.
	BotPermissions Permissions
	// AllRights is for tests that aren't about permissions. The bot is an administrator, and may act on every
	// role and member. Users are refused nothing, and all have the permissions of @everyone, the owner too.
	// Deny, Allow and Promote still work.
	AllRights bool

	// Shards is what GET /gateway/bot recommends; default 1.
	Shards int
	// GuildsPerShard, if set, raises the recommendation so that shards average at most that many guilds.
	GuildsPerShard int
	// ShardMultiple, above 1, closes with 4010 when a shard count isn't a
	// multiple of it, as for large bots.
	ShardMultiple int
	// MaxGuildsPerShard closes with 4011 above it; default 2,500.
	MaxGuildsPerShard int
	// MaxConcurrency is the number of identify keys; default 1.
	MaxConcurrency int
	// IdentifyWindow is the time between two IDENTIFYs of a key; default 5 s.
	IdentifyWindow time.Duration
	// IdentifyLate is the maximum random delay before an IDENTIFY is counted; default 0.
	IdentifyLate time.Duration
	// SessionStarts is the daily budget of IDENTIFYs; default 1,000.
	SessionStarts int
	// SessionStartsUsed is how much of that budget is already used at the start.
	SessionStartsUsed int
	// DisallowedIntents closes with 4014 when one of its bits is asked for.
	DisallowedIntents int64
	// NewApplication disallows the privileged intents, as Discord does until they are switched on
	// for an application.
	NewApplication bool

	// SessionLag bounds the delay of events. Each session gets its own random lag below it. One
	// guild's events stay in order; events of different guilds may be reordered.
	SessionLag time.Duration

	// HeartbeatInterval is sent in HELLO; default 41.25 s.
	HeartbeatInterval time.Duration
	// HeartbeatTolerance is how long after the interval a beat may come before
	// the connection is closed; default half an interval.
	HeartbeatTolerance time.Duration
	// ResumeWindow is how long a session without a connection lives; default 3 min.
	ResumeWindow time.Duration
	// ReplayBuffer is the number of events kept for replay. The default is the
	// formula Discord published in 2016: max(100, min(3500, 75 x guilds)).
	// Negative means unbounded.
	ReplayBuffer int
	// CommandLimit is the number of payloads a connection may send in 60 s; default 120.
	CommandLimit int
	// MemberRequestWindow is the time between two requests for all members of one
	// guild; default 30 s.
	MemberRequestWindow time.Duration

	// Latency is the time that a REST request takes; default 100 ms, negative for none. The request
	// takes effect halfway through. The gateway and the control API have no latency.
	Latency time.Duration
	// TLS, if set, makes the server speak TLS, and HTTP/2 with clients that support it. It must
	// hold the certificate.
	TLS *tls.Config
	// Compress sends every body of the REST API, errors too, in gzip to a client that accepts it.
	Compress bool
	// LatencyMax, if above Latency, makes each request take a random time between the two.
	LatencyMax time.Duration
	// RoundTrip is the network's round-trip time, which is added to each connect, TLS handshake and
	// response. Latency is the server's own time.
	RoundTrip time.Duration
	// EntryPoint gives the application the Entry Point command (type 4) of an Activity. A bulk
	// overwrite that omits it is rejected.
	EntryPoint bool
	// GlobalLimit is the number of REST requests per second; default 50.
	GlobalLimit int
	// Limits overrides the limit of buckets by name, e.g. "messages.create".
	Limits map[string]Limit
	// NoRouteLimits switches off the limits of all buckets that aren't in Limits. The headers
	// remain, with an unreachable limit.
	NoRouteLimits bool
	// InvalidLimit is the number of 401, 403 and 429 in InvalidWindow after which
	// an address is banned; default 10,000 in 10 min.
	InvalidLimit int
	// InvalidWindow is the window of InvalidLimit and the length of the ban.
	InvalidWindow time.Duration
	// NonceWindow is how long nonces are remembered; default 5 min.
	NonceWindow time.Duration
	// AckWindow is the time to answer an interaction; default 3 s.
	AckWindow time.Duration
	// Excused, if set, returns how much of the time since a moment doesn't count towards AckWindow.
	Excused func(since time.Time) time.Duration
	// ClockLead is how far Discord's clock is ahead of the machine's, in new ids and in the header Date. To a bot it
	// looks as if its own clock were behind by that much.
	ClockLead time.Duration
	// AnsweredIsUnknown refuses a second answer to an interaction with "Unknown interaction", as Discord may.
	AnsweredIsUnknown bool
	// TokenWindow is the life of an interaction's token; default 15 min.
	TokenWindow time.Duration

	// PadMessages is the size in bytes that message events are padded to.
	PadMessages int
	// KeepSent is the number of events, made and sent, that the ledger keeps for each session;
	// default 1<<20. Counting continues beyond it.
	KeepSent int

	// KeepHappened records every dispatched event for Server.Happened.
	KeepHappened bool
	// KeepShown records messages, edits, modals and choices in full, for Ledger.ShownFrom.
	KeepShown bool
	// IsStub, if set, recognizes an edit that ends a deferral only so that it can be deleted. The ledger lists it
	// neither as posted nor as shown.
	IsStub func(content string, flags int) bool

	// Switches are the behaviours that Discord doesn't document.
	Switches
}

// Switches select behavior that Discord leaves undocumented, or that a test wants to vary. The zero
// values are what the project assumes.
type Switches struct {
	// SeqHoles is the percentage of events before which a sequence number is skipped.
	SeqHoles int
	// SeqRepeats is the percentage of events that are written twice, with the
	// same sequence number.
	SeqRepeats int
	// TrimOnHeartbeat lets the sequence in a heartbeat trim the replay buffer.
	TrimOnHeartbeat bool
	// SilentTruncate replays what is left of a buffer that has lost events,
	// instead of refusing the RESUME with op 9.
	SilentTruncate bool
	// ResumedNotBuffered keeps RESUMED out of later replays, which then show a hole.
	ResumedNotBuffered bool
	// ExpiredCode, if set, closes a RESUME of an unknown session with it (4009; 1005
	// for a close frame without a code) instead of answering op 9 false.
	ExpiredCode int
	// ExpiredSilent doesn't answer a RESUME of an unknown session at all.
	ExpiredSilent bool
	// ResumeNeedsSameAddress closes a RESUME with 4000 unless it comes from the IP address that has begun the session.
	// The session lives on.
	ResumeNeedsSameAddress bool
	// SameSessionID gives all sessions of a shard the same id. Sequence numbers still restart with
	// each session.
	SameSessionID bool
	// HeartbeatCode closes a connection that missed its beats; default 4000.
	HeartbeatCode int
	// ReplacedCode closes the old connection of a resumed session; default 4000,
	// negative drops TCP.
	ReplacedCode int
	// ReplacedStays leaves that connection open, without events.
	ReplacedStays bool
	// RefusedIdentifyFree doesn't count refused IDENTIFYs against the budget.
	RefusedIdentifyFree bool
	// NoTokenReset only refuses IDENTIFYs above the budget, instead of ending all
	// sessions and resetting the token.
	NoTokenReset bool
	// GuildCreateUnavailable sends each guild first as an unavailable GUILD_CREATE.
	GuildCreateUnavailable bool
	// NoEcho sends no MESSAGE_CREATE for the bot's own messages.
	NoEcho bool
	// NonceOff ignores enforce_nonce.
	NonceOff bool
	// NoncePerChannel scopes nonces to a channel instead of an author.
	NoncePerChannel bool
	// DeletedNonceFree lets a nonce whose message was deleted create a new one.
	DeletedNonceFree bool
	// FixedWindows makes all buckets Fixed.
	FixedWindows bool
	// ThreadDeletes sends THREAD_DELETE for the threads of a deleted channel.
	ThreadDeletes bool
	// ThreadChannels sends CHANNEL_UPDATE, too, when a thread changes.
	ThreadChannels bool
	// ChannelType, if set, is the type of the non-voice channels that random changes create, such
	// as an undocumented type.
	ChannelType int
	// ChannelInfoFields closes with 4002 when a request for channel info (op 43) names no fields.
	// Discord's documentation requires them.
	ChannelInfoFields bool
	// UnnamedMetadata leaves the command's name out of a message's interaction_metadata. Discord sends it, and doesn't
	// promise to (api-docs#6962).
	UnnamedMetadata bool
}

// Limit is a bucket's rate limit: a number of requests per window.
type Limit struct {
	// Requests is the number of slots; negative is no limit.
	Requests int
	// Window is the time in which an empty bucket refills, one slot at a time at even intervals.
	Window time.Duration
	// Fixed gives the slots back all at once, a Window after the first request, as
	// Discord still does on some routes.
	Fixed bool
}

// withDefaults fills the zero fields.
func (o Options) withDefaults() Options {
	o.Addr = cmp.Or(o.Addr, "127.0.0.1:0")
	if o.Token == "" && o.OneToken {
		o.Token = defaultToken()
	}
	o.Seed = cmp.Or(o.Seed, 1)
	for _, f := range []struct {
		v   *int
		def int
	}{
		{&o.Guilds, 2}, {&o.Members, 50}, {&o.Channels, 4}, {&o.VoiceChannels, 1},
		{&o.Roles, 5}, {&o.Emojis, 2}, {&o.Threads, 1}, {&o.Presences, 5},
		{&o.Shards, 1}, {&o.MaxGuildsPerShard, 2500}, {&o.MaxConcurrency, 1},
		{&o.SessionStarts, 1000}, {&o.CommandLimit, 120}, {&o.GlobalLimit, 50},
		{&o.InvalidLimit, 10_000}, {&o.KeepSent, 1 << 20},
		{&o.HeartbeatCode, 4000}, {&o.ReplacedCode, 4000},
	} {
		*f.v = cmp.Or(*f.v, f.def)
	}
	if o.AllRights {
		o.BotPermissions = cmp.Or(o.BotPermissions, Administrator)
	}
	o.BotPermissions = cmp.Or(o.BotPermissions, defaultBotPermissions)
	if o.NewApplication {
		o.DisallowedIntents |= privileged
	}
	o.Latency = cmp.Or(o.Latency, 100*time.Millisecond)
	o.IdentifyWindow = cmp.Or(o.IdentifyWindow, 5*time.Second)
	o.HeartbeatInterval = cmp.Or(o.HeartbeatInterval, 41250*time.Millisecond)
	o.HeartbeatTolerance = cmp.Or(o.HeartbeatTolerance, o.HeartbeatInterval/2)
	o.ResumeWindow = cmp.Or(o.ResumeWindow, 3*time.Minute)
	o.MemberRequestWindow = cmp.Or(o.MemberRequestWindow, 30*time.Second)
	o.InvalidWindow = cmp.Or(o.InvalidWindow, 10*time.Minute)
	o.NonceWindow = cmp.Or(o.NonceWindow, 5*time.Minute)
	o.AckWindow = cmp.Or(o.AckWindow, 3*time.Second)
	o.TokenWindow = cmp.Or(o.TokenWindow, 15*time.Minute)
	return o
}

// replaySize is the bound of the replay buffer of a session with n guilds: the
// formula is Discord's of 2016 (discord/discord-api-docs issue 24).
func (o *Options) replaySize(n int) int {
	switch {
	case o.ReplayBuffer < 0:
		return 1 << 62
	case o.ReplayBuffer > 0:
		return o.ReplayBuffer
	}
	return max(100, min(3500, 75*n))
}
