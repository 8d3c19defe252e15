package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/nearest"
	"github.com/botnode/botnode/internal/typed"
)

// botKey is one key of a bot's section in a file.
type botKey struct {
	name  string
	usage string
	// set puts the value into a configuration. It is nil for keys that are local to this node or use decode.
	set func(c botConfig, value string) error
	// decode reads a structured value.
	decode func(c *fsm.Config, n ast.Node) error
	// effect says how a change takes effect while the bot runs.
	effect string
}

// botConfig is a bot's configuration under construction.
type botConfig struct {
	*fsm.Config
	// needed are the privileged intents that the bot's handlers need; "default" includes them.
	needed discord.Intents
}

// botKeyTable is the one list of the keys of a bot.
var botKeyTable = []botKey{
	{name: "token_file", usage: "file with the bot's Discord token; this node's own, not replicated"},
	{name: "discord_api", usage: "Discord's REST API", set: setAPI, effect: "REST requests at once, gateway sessions when they begin anew"},
	{name: "intents", usage: "gateway intents: names, or default (those that need no approval, and what the program's handlers need), all, privileged, none", set: setIntents,
		effect: "each shard begins a new session, one after the other, for a session start each; " +
			"the old session goes on until the new one has taken over"},
	{name: "shards", usage: "auto, N, LO-HI/N (a part of N), or manual (each by `shard connect`)", set: setShards, effect: "refused if it means other shards than those in force"},
	{name: "placement", usage: "spread, or prefer:joe,mike+robert: on joe, else on mike and robert, else on the others", set: setPlacement, effect: effectAtOnce},
	{name: "failback", usage: "give shards back to a preferred node once it is stable", set: setFailback, effect: effectAtOnce},
	{name: "failback_after", usage: "how long that node must have been up before, without a break: 10s", set: setFailbackAfter, effect: effectAtOnce},
	{name: "retain_bytes",
		usage: "how many bytes of the newest events are kept for readers that follow: a number, or a size like 64MiB",
		set:   setSize(func(c *fsm.Config, n int64) { c.RetainBytes = n }), effect: effectAtOnce},
	{name: "retain_time", set: setRetainTime, effect: "within ten minutes",
		usage: "how long events, dead letters and cached messages are kept at most: 1d or more, off, or default (30d)"},
	{name: "catch_up_bytes", usage: "how many bytes of events may wait for a worker, on each node; 0 for 128MiB",
		set: setSize(func(c *fsm.Config, n int64) { c.CatchUpBytes = n }), effect: effectAtOnce},
	{name: "catch_up_time", usage: "how long events may wait for a worker; 0 for 24h",
		set: setCatchUpTime, effect: effectAtOnce},
	{name: "event_delay", set: setEventDelay, effect: effectAtOnce,
		usage: "how long an event may wait to share a write with others: up to 1s, off, or default (30ms)"},
	{name: "max_attempts", usage: "how often an event is tried before it is a dead letter",
		set: setNumber(func(c *fsm.Config, n int64) { c.MaxAttempts = int(n) }), effect: effectAtOnce},
	{name: "identify_reserve", usage: "session starts of the daily limit that stay unused",
		set: setNumber(func(c *fsm.Config, n int64) { c.IdentifyReserve = int(n) }), effect: effectAtOnce},
	{name: "rest_per_second",
		usage: "global limit of REST requests a second of the whole cluster; 0 for Discord's own, " +
			"of which a range of shards has its share",
		set: setNumber(func(c *fsm.Config, n int64) { c.RESTPerSecond = int(n) }), effect: effectAtOnce},
	{name: "journal", usage: "event types that the journal takes although neither a handler nor a client of the proxy wants them (default: all but TYPING_START and PRESENCE_UPDATE)", set: setJournal, effect: "at once, for events from then on"},
	{name: "presence", usage: "the presence object of IDENTIFY", decode: decodePresence, effect: "at once, in the sessions that there are"},
	{name: "caches", usage: "policy of each kind: on, off, or {max: N, max_bytes: N, filter: \"...\"}, as in {members: {max: 100000, filter: \"user.bot == false\"}}",
		decode: decodeCaches, effect: "at once for what comes; what is cached follows in steps (`botnode cache stats`)"},
}

// effectAtOnce is the effect of a key that is read on every use.
const effectAtOnce = "at once"

// appKey is the section with the author's own settings, for all bots or for one. Only the author's
// program interprets it.
const appKey = "app"

func botKeys() []string {
	names := []string{appKey}
	for _, k := range botKeyTable {
		names = append(names, k.name)
	}
	return names
}

// apply puts a section of the file into a configuration.
func (f *file) apply(c botConfig, bot string, section map[string]entry) error {
	for _, k := range botKeyTable {
		e, ok := section[k.name]
		if !ok {
			continue
		}
		if err := f.applyKey(c, k, e); err != nil {
			return usagef("%s:%d: bots: %s: %s: %w", f.path, e.line, bot, k.name, err)
		}
	}
	return nil
}

func (f *file) applyKey(c botConfig, k botKey, e entry) error {
	switch {
	case k.decode != nil:
		return k.decode(c.Config, e.node)
	case k.set != nil:
		value, err := f.words(e)
		if err != nil {
			return err
		}
		return k.set(c, value)
	}
	return nil
}

func setAPI(c botConfig, v string) error {
	if !strings.HasPrefix(v, "http://") && !strings.HasPrefix(v, "https://") {
		return fmt.Errorf("%q is not an http or https address", v)
	}
	c.API = strings.TrimRight(v, "/")
	return nil
}

func setIntents(c botConfig, v string) error {
	i, err := discord.ParseIntentsFor(v, c.needed)
	if err != nil {
		return err
	}
	c.Intents = uint64(i)
	return nil
}

var shardRange = regexp.MustCompile(`^(?:(\d+)-(\d+)/)?(\d+)$`)

func setShards(c botConfig, v string) error {
	if v != "auto" && v != "manual" {
		m := shardRange.FindStringSubmatch(v)
		if m == nil {
			return fmt.Errorf("%q is none of auto, N, LO-HI/N and manual", v)
		}
		total, err := strconv.Atoi(m[3])
		if err != nil || total < 1 || total > fsm.MaxShards {
			return fmt.Errorf("%q: a bot has 1 to %d shards", v, fsm.MaxShards)
		}
		lo, _ := strconv.Atoi(m[1]) // "" gives 0; a number that overflows fails below
		hi, _ := strconv.Atoi(m[2])
		if m[1] != "" && (lo > hi || hi >= total) {
			return fmt.Errorf("%q: a range lies in 0 to N-1", v)
		}
	}
	c.Shards = v
	return nil
}

func setPlacement(c botConfig, v string) error {
	if _, err := fsm.ParsePlacement(v); err != nil {
		return err
	}
	c.Placement = v
	return nil
}

func setFailback(c botConfig, v string) error {
	b, err := typed.Truth(v)
	if err != nil {
		return fmt.Errorf("%q is neither true nor false", v)
	}
	c.Failback = b
	return nil
}

func setFailbackAfter(c botConfig, v string) error {
	d, err := typed.Duration(v)
	if err != nil || d < 0 || d > 24*time.Hour {
		return fmt.Errorf("%q is no duration like 10s, up to 24h", v)
	}
	c.FailbackAfterMS = d.Milliseconds()
	return nil
}

func setRetainTime(c botConfig, v string) error {
	switch v {
	case "default":
		c.RetainMS = 0
		return nil
	case "off", "false": // YAML 1.1 has made the second of the first
		c.RetainMS = fsm.RetainOff
		return nil
	}
	d, err := typed.Duration(v)
	if err != nil || d < 24*time.Hour || d > 3650*24*time.Hour {
		return fmt.Errorf("%q is invalid: write off, default, or a duration from 1d to 3650d", v)
	}
	c.RetainMS = d.Milliseconds()
	return nil
}

func setCatchUpTime(c botConfig, v string) error {
	d, err := typed.Duration(v)
	if err != nil || d != 0 && d < time.Second {
		return fmt.Errorf("%q is no duration like 12h, of a second or more", v)
	}
	c.CatchUpMS = d.Milliseconds()
	return nil
}

func setEventDelay(c botConfig, v string) error {
	switch v {
	case "default":
		c.EventDelayMS = nil
		return nil
	case "off", "false": // YAML 1.1 has made the second of the first
		v = "0"
	}
	d, err := typed.Duration(v)
	if err != nil || d < 0 || d.Milliseconds() > fsm.MaxEventDelayMS || d%time.Millisecond != 0 {
		return fmt.Errorf("%q is no delay: write off, default, or whole milliseconds from 1ms to 1s", v)
	}
	c.EventDelayMS = new(d.Milliseconds())
	return nil
}

func setSize(set func(*fsm.Config, int64)) func(botConfig, string) error {
	return func(c botConfig, v string) error {
		n, err := typed.Size(v, 1)
		if err != nil {
			return fmt.Errorf("%q: %w", v, err)
		}
		set(c.Config, n)
		return nil
	}
}

func setNumber(set func(*fsm.Config, int64)) func(botConfig, string) error {
	return func(c botConfig, v string) error {
		n, err := typed.Int(v)
		if err != nil || n < 0 {
			return fmt.Errorf("%q is not a number", v)
		}
		set(c.Config, int64(n))
		return nil
	}
}

func setJournal(c botConfig, v string) error {
	c.Journal = nil
	for word := range strings.SplitSeq(v, ",") {
		t := strings.ToUpper(strings.TrimSpace(word))
		if t == "" {
			continue
		}
		if !slices.Contains(discord.AllEvents(), t) {
			msg := fmt.Sprintf("%q is not an event type", word)
			if near := nearest.Of(t, discord.AllEvents()); near != "" {
				msg += fmt.Sprintf(": did you mean %q?", near)
			}
			return fmt.Errorf("%s", msg)
		}
		c.Journal = append(c.Journal, t)
	}
	return nil
}

// presence has the fields that a file may set. Other fields of an activity pass through unchanged.
type presence struct {
	Since      *int64     `json:"since"`
	Activities []activity `json:"activities"`
	Status     string     `json:"status"`
	AFK        bool       `json:"afk"`
}

type activity struct {
	Name    string `json:"name"`
	Type    int    `json:"type"`
	URL     string `json:"url"`
	State   string `json:"state"`
	Details string `json:"details"`
}

func decodePresence(c *fsm.Config, n ast.Node) error {
	object := make(map[string]any)
	if err := typed.DecodeAs(n, reflect.TypeFor[presence](), &object); err != nil {
		_, why := typed.Where(err)
		return errors.New(why)
	}
	known := slices.Sorted(maps.Keys(typed.Fields(reflect.TypeFor[presence]())))
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if !slices.Contains(known, key) {
			return unknownWord("key", key, known)
		}
	}
	raw, err := json.Marshal(object)
	if err == nil {
		c.Presence, err = discord.CompletePresence(raw)
	}
	return err
}
