package api

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord"
)

// WhyQuery selects events. An event matches if it meets every field that is set.
type WhyQuery struct {
	User, Guild, Channel discord.Snowflake
	// Command is a command's path, such as "tag create", or a component's custom id.
	Command string
	// Ref is a link to a message or a channel, the error id in a failed command's reply, a position in the journal
	// such as a dead letter's, or the id of a guild, channel, user or message.
	Ref string
	// Failed leaves out the stories in which nothing went wrong.
	Failed bool
	// Since is how far to look back. 0 means a day or, if the query names a single event, as far as the nodes have
	// records.
	Since time.Duration
	// Limit is the most stories to return; 0 for 20.
	Limit int
	// NoText leaves out the texts of messages and errors, as for a token without the right operator.
	NoText bool
}

// HiddenText replaces an error or a worker's output in a response to a token without the operator right, because such a
// text may quote a user's message.
const HiddenText = "(hidden: the text needs the right operator)"

// Why is the answer to GET /v1/why. It says what became of the events that match a query, and why other events may
// never have arrived. Its texts include names that users chose, so escape them for display.
type Why struct {
	Bot string `json:"bot"`
	// SinceMS is the beginning of the time that was searched; 0 for all that the nodes keep.
	SinceMS int64 `json:"since_ms"`
	// Verdict is the overall answer. It is the verdict of the newest story, or a finding if that is newer. If there is
	// neither, it says that no event came.
	Verdict Verdict `json:"verdict"`
	// Stories are the matching events, the newest first. More says that the limit has cut off older ones.
	Stories []Story `json:"stories"`
	More    bool    `json:"more,omitempty"`
	// Findings are reasons why an event may not have arrived at all, the most important first.
	Findings []Verdict `json:"findings"`
	// Missing has a sentence for each node whose records may be incomplete.
	Missing []string `json:"missing"`
	// Names maps the ids of guilds, channels and users to their names, as far as the caches have them.
	Names map[string]string `json:"names"`
}

// Verdict says in one sentence how a story ended, or why nothing came.
type Verdict struct {
	// Cause is a code for programs, such as "answered" or "missing_permission". docs/why.md lists them.
	Cause   string `json:"cause"`
	Message string `json:"message"`
	// Level is "ok" for an answer, "error" if something went wrong, and else "info".
	Level string `json:"level"`
	// Hint says how to fix the cause, if there is a way.
	Hint string `json:"hint,omitempty"`
	// Possible says that the cause would explain a missing answer, but that nothing proves it.
	Possible bool `json:"possible,omitempty"`
	// AtMS is when the event came, or when a finding ended; 0 for a finding that still holds.
	AtMS int64 `json:"at_ms,omitempty"`
}

// Story is what became of one event.
type Story struct {
	// Ref can be passed as WhyQuery.Ref to find the story again. It is empty for an event with neither a position nor
	// an id.
	Ref string `json:"ref,omitempty"`
	// Pos is the event's position in the journal, and that of its dead letter; 0 if it didn't enter the journal.
	Pos     uint64 `json:"pos,omitempty"`
	Type    string `json:"type"`
	AtMS    int64  `json:"at_ms"`
	Shard   int    `json:"shard"`
	Guild   string `json:"guild_id,omitempty"`
	Channel string `json:"channel_id,omitempty"`
	User    string `json:"user_id,omitempty"`
	// Message is the id of the message, or of the interaction.
	Message string `json:"message_id,omitempty"`
	// Name is the command's path, the component's custom id, or the timer's name.
	Name string `json:"name,omitempty"`
	// Text is the message's content, if the nodes are set to record it. It is left out for a token that has only the
	// read right.
	Text string `json:"text,omitempty"`
	// Steps are in the order in which they happened.
	Steps []Step `json:"steps"`
	// Followed are the stories of the timers and announcements that the event's handlers set.
	Followed []Story `json:"followed,omitempty"`
	Verdict  Verdict `json:"verdict"`
}

// Step is one thing that happened to an event. Fields that don't apply to its kind are omitted.
type Step struct {
	// Kind is arrived, skipped, run, request, printed, caught, committed, timer, pending or dead_letter.
	Kind string `json:"kind"`
	AtMS int64  `json:"at_ms"`
	// Message describes the whole step in one line.
	Message string `json:"message"`
	// Failed marks a step that went wrong.
	Failed  bool   `json:"failed,omitempty"`
	Node    string `json:"node,omitempty"`
	Version string `json:"version,omitempty"`
	Handler string `json:"handler,omitempty"`
	Attempt int    `json:"attempt,omitempty"`
	// Part is the WorkerPart.Name of a worker's run, if the worker has parts.
	Part string `json:"part,omitempty"`
	// Release and Commit name the code of a worker's run, if that was deployed.
	Release uint64 `json:"release,omitempty"`
	Commit  string `json:"commit,omitempty"`
	// Outcome is how a run ended, or why a handler was skipped.
	Outcome string `json:"outcome,omitempty"`
	// WaitedMS is, for a run, the time from the event until the run began. For a request, it is the part of TookMS that
	// was spent waiting for a rate limit.
	WaitedMS float64 `json:"waited_ms,omitempty"`
	TookMS   float64 `json:"took_ms,omitempty"`
	Error    string  `json:"error,omitempty"`
	ErrorID  string  `json:"error_id,omitempty"`
	// Route is a request's method and path, without ids. Status is HTTP's, and Code is Discord's.
	Route  string `json:"route,omitempty"`
	Status int    `json:"status,omitempty"`
	Code   int    `json:"code,omitempty"`
}

// Why returns what became of the bot's events that match q.
func (c *Client) Why(ctx context.Context, q WhyQuery) (out Why, err error) {
	values := url.Values{}
	set := func(name, value string, given bool) {
		if given {
			values.Set(name, value)
		}
	}
	set("user", q.User.String(), q.User != 0)
	set("guild", q.Guild.String(), q.Guild != 0)
	set("channel", q.Channel.String(), q.Channel != 0)
	set("command", q.Command, q.Command != "")
	set("failed", "true", q.Failed)
	set("no_text", "true", q.NoText)
	set("ref", q.Ref, q.Ref != "")
	set("since", q.Since.String(), q.Since != 0)
	set("limit", strconv.Itoa(q.Limit), q.Limit != 0)
	return out, c.get(ctx, "/why", values, &out)
}
