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
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/worker/link"
)

// botKey is one key of a bot's section in a file.
type botKey struct {
	name  string
	usage string
	// unset describes what holds if the key isn't set. It is "" if fsm.DefaultConfig or a flag has that value.
	unset string
	// set puts the value into a configuration. set is nil for a key that is local to this node, or that uses decode.
	set func(c botConfig, value string) error
	// decode reads a structured value.
	decode func(c *fsm.Config, n ast.Node) error
	// effect says how a change takes effect while the bot runs.
	effect string
	// effectOfValue replaces effect for some new values.
	effectOfValue map[string]string
}

// botConfig is a bot's configuration under construction.
type botConfig struct {
	*fsm.Config
	// needed are the privileged intents that the bot's handlers need; "default" includes them.
	needed discord.Intents
}

// botKeyTable lists all keys of a bot's section in the configuration file.
var botKeyTable = append([]botKey{
	{name: "token_file", usage: "file with the bot's Discord token; local to this node, not replicated"},
	{name: "discord_api", usage: "base URL of Discord's REST API", set: setAPI,
		effect: "immediately for REST requests; for the gateway, when a shard next starts a new session"},
	{name: "intents", unset: valueDefault, usage: "gateway intents: a list of names, all, privileged, none, " +
		"or default (the unprivileged intents plus those that the handlers need)", set: setIntents,
		effect: "one shard at a time: " +
			"each shard logs in to Discord again, and keeps its old session until the new one is ready"},
	{name: "shards", usage: "shards to run: auto (Discord's recommended count), N (N shards), LO-HI/N " +
		"(shards LO to HI out of N), or manual (only those started with `shard connect`)", set: setShards,
		effect: "immediately. Once shards are connected, " +
			"only manual or a value that selects those same shards is allowed; any other is rejected"},
	{name: "placement", usage: "how shards and the worker are assigned to nodes: " +
		"spread (over all nodes), or node IDs in order of preference, such as prefer:joe,mike+robert " +
		"(joe first, then mike and robert, then any other)", set: setPlacement, effect: effectImmediate},
	{name: "failback", usage: "after a failover, " +
		"move shards and the worker back to their preferred node once it has stayed up for failback_after",
		set: setFailback, effect: effectImmediate},
	{name: "failback_after", set: setFailbackAfter, effect: effectImmediate,
		usage: "how long a preferred node must stay up before the bot moves back to it; " +
			"doubles if it keeps failing"},
	{name: "follow_worker", set: setFollowWorker, effect: effectImmediate,
		usage: "in a cluster with one bot, move the shards and the leadership to the node of its worker, " +
			"unless the worker is spread"},
	{name: "retain_bytes",
		usage: "total size of the recent events kept for clients of the event stream, in bytes or with a unit, " +
			"such as 64MiB",
		set: setSize(func(c *fsm.Config, n int64) { c.RetainBytes = n }), effect: effectImmediate},
	{name: "retain_time", set: setRetainTime, effect: "within ten minutes",
		unset: "30d, or 23d with --backup-daily",
		usage: "how long events, dead letters and cached messages are kept at most: " +
			"1d or more, off (no limit), or default"},
	{name: "catch_up_bytes", usage: "maximum total size of the events that each node queues for a worker; " +
		"at least 64KiB. 0 means the default",
		unset: "128MiB, or five minutes' worth if more",
		set:   setCatchUpBytes, effect: effectImmediate},
	{name: "catch_up_time", usage: "how long unhandled events stay queued for a worker; 0 means the default",
		unset: "24h", set: setCatchUpTime, effect: effectImmediate},
	{name: "worker_parts", unset: "off", set: setWorkerParts, effect: "the worker is restarted",
		usage: "run a sharded worker on all nodes: manager (spread the children of its sharding manager), " +
			"PARTS or PARTS/SHARDS (start the program once for each range of shards), or off"},
	{name: link.KeyMaxMemory, unset: "off", set: setMaxMemory, effect: effectImmediate,
		usage: "restart the worker in order when its processes use more memory than this, such as 500MiB; or off"},
	{name: link.KeyRestartAt, set: setRestartAt, effect: "at its next time, in UTC unless CRON_TZ=ZONE precedes it",
		unset: "off",
		usage: "restart the worker in order at the times of a cron expression, such as \"0 4 * * *\" (UTC) or " +
			"\"CRON_TZ=Europe/Berlin 0 4 * * *\"; or off"},
	{name: "interrupted_notice", unset: strconv.Quote(deferral.Interrupted.DefaultText()), effect: effectImmediate,
		set: setNotice(func(c *fsm.Config, text string) { c.InterruptedNotice = text }),
		usage: "what a user is told if the worker's process ends before it has answered the user's command: " +
			"a text, off, or default"},
	{name: "dead_menu_notice", unset: strconv.Quote(deferral.DeadMenu.DefaultText()), effect: effectImmediate,
		set: setNotice(func(c *fsm.Config, text string) { c.DeadMenuNotice = text }),
		usage: "what a user is told if no listener answers a click on a menu from before the worker's restart: " +
			"a text, off, or default"},
	{name: "event_delay", unset: "100ms", set: setEventDelay, effect: effectImmediate,
		usage: "how long an event may wait to be batched with others: up to 1s, off, or default " +
			"(which doesn't delay a message that the bot is likely to answer)"},
	{name: "max_attempts", usage: "number of attempts to handle an event before it is set aside as a dead letter",
		set: setNumber(func(c *fsm.Config, n int64) { c.MaxAttempts = int(n) }), effect: effectImmediate},
	{name: "identify_reserve",
		usage: "number of Discord's daily session starts (logins) to keep in reserve: " +
			"when only this many are left, shards no longer log in automatically",
		set: setNumber(func(c *fsm.Config, n int64) { c.IdentifyReserve = int(n) }), effect: effectImmediate},
	{name: "rest_per_second",
		usage: "maximum REST requests per second for the whole cluster. " +
			"0 means Discord's limit, or a proportional share of it if this cluster runs only some of the bot's shards",
		set: setNumber(func(c *fsm.Config, n int64) { c.RESTPerSecond = int(n) }), effect: effectImmediate},
	{name: "journal", usage: "event types that the cluster stores even if no handler or proxy client subscribes " +
		"to them", unset: "all but TYPING_START and PRESENCE_UPDATE", set: setJournal,
		effect: "immediately, for new events"},
	{name: "presence", usage: "the bot's status and activities, as a Discord presence object", decode: decodePresence,
		unset: "none", effect: "immediately, in existing sessions"},
	{name: "caches", usage: "what each cache keeps: on, off, or {max: N, max_bytes: N, filter: \"...\"}; " +
		"for example {members: {max: 100000, filter: \"user.bot == false\"}}",
		unset: "all on, but messages and presences", decode: decodeCaches,
		effect: "immediately for new objects, and gradually for cached ones (see `botnode cache stats`)"},
}, overridingKeys()...)

// effectImmediate is the effect of a key that is read on every use.
const effectImmediate = "immediately"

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

// keyDefaults returns the default of each key that `config get` lists, for that command and for the reference.
func keyDefaults() map[string]string {
	defaults := make(map[string]string)
	for _, line := range configLines(fsm.DefaultConfig()) {
		defaults[line.key] = line.value
	}
	flags := startFlags()
	for _, k := range overridingKeys() {
		defaults[k.name] = flags.Lookup(strings.ReplaceAll(k.name, "_", "-")).Value.String()
	}
	for _, k := range botKeyTable {
		if k.unset != "" {
			defaults[k.name] = k.unset
		}
	}
	for _, k := range secretURLKeys {
		defaults[k.name] = fsm.WebhookOff
	}
	return defaults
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

func setAPI(c botConfig, v string) (err error) {
	c.API, err = parseAPI(v)
	return err
}

func parseAPI(v string) (string, error) {
	if !strings.HasPrefix(v, "http://") && !strings.HasPrefix(v, "https://") {
		return "", fmt.Errorf("%q is not an http or https address", v)
	}
	return strings.TrimRight(v, "/"), nil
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
			return fmt.Errorf("invalid value %q: must be auto, N, LO-HI/N or manual", v)
		}
		total, err := strconv.Atoi(m[3])
		if err != nil || total < 1 || total > fsm.MaxShards {
			return fmt.Errorf("invalid value %q: a bot must have 1 to %d shards", v, fsm.MaxShards)
		}
		lo, _ := strconv.Atoi(m[1]) // "" gives 0; a number that overflows fails below
		hi, _ := strconv.Atoi(m[2])
		hasRange := m[1] != ""
		rangeFits := lo <= hi && hi < total
		if hasRange && !rangeFits {
			return fmt.Errorf("invalid range %q: LO-HI/N requires LO <= HI < N", v)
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

func parseBoolSetting(v string) (bool, error) {
	isOn, err := userinput.Bool(v)
	if err != nil {
		return false, fmt.Errorf("invalid value %q: %w", v, err)
	}
	return isOn, nil
}

func setFailback(c botConfig, v string) (err error) {
	c.Failback, err = parseBoolSetting(v)
	return err
}

func setFollowWorker(c botConfig, v string) error {
	follows, err := parseBoolSetting(v)
	if err != nil {
		return err
	}
	c.FollowWorker = nil
	if !follows {
		c.FollowWorker = &follows
	}
	return nil
}

func setFailbackAfter(c botConfig, v string) error {
	d, err := userinput.Duration(v)
	if err != nil || d < 0 || d > 24*time.Hour {
		return fmt.Errorf("invalid duration %q: must be between 0s and 24h", v)
	}
	c.FailbackAfterMS = d.Milliseconds()
	return nil
}

func setRetainTime(c botConfig, v string) error {
	switch v {
	case "default":
		c.RetainMS = 0
		return nil
	case "off", "false": // tools for YAML 1.1 turn off into false
		c.RetainMS = fsm.RetainOff
		return nil
	}
	d, err := userinput.Duration(v)
	if err != nil || d < 24*time.Hour || d > 3650*24*time.Hour {
		return fmt.Errorf("invalid value %q: must be off, default, or a duration from 1d to 3650d", v)
	}
	c.RetainMS = d.Milliseconds()
	return nil
}

func setMaxMemory(c botConfig, v string) (err error) {
	c.WorkerMaxMemory, err = link.ParseMaxMemory(v)
	return err
}

func setRestartAt(c botConfig, v string) (err error) {
	c.WorkerRestartAt, err = link.ParseRestartAt(v)
	return err
}

func setCatchUpBytes(c botConfig, v string) error {
	if v == "default" {
		v = "0"
	}
	return setSize(func(c *fsm.Config, n int64) { c.CatchUpBytes = n })(c, v)
}

func setCatchUpTime(c botConfig, v string) error {
	if v == "default" {
		v = "0"
	}
	d, err := userinput.Duration(v)
	tooShort := d != 0 && d < time.Second
	if err != nil || tooShort {
		return fmt.Errorf("invalid duration %q: must be at least 1s, or 0 for the default", v)
	}
	c.CatchUpMS = d.Milliseconds()
	return nil
}

func setEventDelay(c botConfig, v string) error {
	switch v {
	case "default":
		c.EventDelayMS = nil
		return nil
	case "off", "false": // tools for YAML 1.1 turn off into false
		v = "0"
	}
	d, err := userinput.Duration(v)
	if err != nil || d < 0 || d.Milliseconds() > fsm.MaxEventDelayMS || d%time.Millisecond != 0 {
		return fmt.Errorf("invalid delay %q: must be off, default, or whole milliseconds from 1ms to 1s", v)
	}
	c.EventDelayMS = new(d.Milliseconds())
	return nil
}

func setSize(set func(*fsm.Config, int64)) func(botConfig, string) error {
	return func(c botConfig, v string) error {
		n, err := userinput.Size(v, 1)
		if err != nil {
			return fmt.Errorf("%q: %w", v, err)
		}
		set(c.Config, n)
		return nil
	}
}

func setNumber(set func(*fsm.Config, int64)) func(botConfig, string) error {
	return func(c botConfig, v string) error {
		n, err := userinput.Int(v)
		if err != nil || n < 0 {
			return fmt.Errorf("invalid number %q: must be an integer, 0 or greater", v)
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
			msg := fmt.Sprintf("unknown event type %q", word)
			if near := suggest.Closest(t, discord.AllEvents()); near != "" {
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
	if err := userinput.DecodeAs(n, reflect.TypeFor[presence](), &object); err != nil {
		_, why := userinput.Where(err)
		return errors.New(why)
	}
	known := slices.Sorted(maps.Keys(userinput.Fields(reflect.TypeFor[presence]())))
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

func setWorkerParts(c botConfig, value string) error {
	if value == "off" || value == "false" { // tools for YAML 1.1 turn off into false
		value = ""
	}
	c.WorkerParts = value
	if _, err := fsm.ParseRanges(value); err != nil {
		return fmt.Errorf("invalid value %q: %w; off turns it off", value, err)
	}
	return nil
}

func setNotice(assign func(*fsm.Config, string)) func(botConfig, string) error {
	return func(c botConfig, value string) error {
		// Nobody wants users to be told "OFF" or "true".
		isOn, err := userinput.Bool(value)
		isSwitch := err == nil
		word := strings.ToLower(strings.TrimSpace(value))
		switch {
		case isSwitch && isOn, word == "default":
			value = ""
		case isSwitch, word == "none":
			value = fsm.NoticeOff
		}
		assign(c.Config, value)
		return fsm.CheckNoticeText(value)
	}
}
