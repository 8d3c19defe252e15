package input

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

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker/link"
)

// BotConfig is a bot's configuration under construction.
type BotConfig struct {
	*fsm.Config
	// Needed are the privileged intents that the bot's handlers need; "default" includes them.
	Needed discord.Intents
}

// fieldSetters put the settings that have a field of their own into a configuration. Each gets what the type of its
// row has read, which for setting.Custom is the text as it was typed.
var fieldSetters = map[string]func(c BotConfig, value string) error{
	"discord_api":        setAPI,
	"intents":            setIntents,
	"shards":             setShards,
	"placement":          setPlacement,
	"retain_time":        setRetainTime,
	"catch_up_bytes":     setCatchUpBytes,
	"catch_up_time":      setCatchUpTime,
	"worker_parts":       setWorkerParts,
	link.KeyMaxMemory:    setMaxMemory,
	link.KeyRestartAt:    setRestartAt,
	"interrupted_notice": setNotice(func(c *fsm.Config, text string) { c.InterruptedNotice = text }),
	"dead_menu_notice":   setNotice(func(c *fsm.Config, text string) { c.DeadMenuNotice = text }),
	"event_delay":        setEventDelay,
	"journal":            setJournal,

	"failback":         setParsed(func(c *fsm.Config, v setting.Value) { c.Failback = v.Bool() }),
	"failback_after":   setParsed(setFailbackAfter),
	"follow_worker":    setParsed(setFollowWorker),
	"retain_bytes":     setParsed(func(c *fsm.Config, v setting.Value) { c.RetainBytes = v.Int() }),
	"max_attempts":     setParsed(func(c *fsm.Config, v setting.Value) { c.MaxAttempts = int(v.Int()) }),
	"identify_reserve": setParsed(func(c *fsm.Config, v setting.Value) { c.IdentifyReserve = int(v.Int()) }),
	"rest_per_second":  setParsed(func(c *fsm.Config, v setting.Value) { c.RESTPerSecond = int(v.Int()) }),
	"alert_error_text": setParsed(func(c *fsm.Config, v setting.Value) { c.AlertErrorText = new(v.Bool()) }),
}

// FieldDecoders read the settings whose values have a structure, and which only a file can set.
var FieldDecoders = map[string]func(c *fsm.Config, n *yaml.Node) error{
	"presence": decodePresence,
	"caches":   decodeCaches,
}

// Set gives a setting the value that a person has typed.
func (c BotConfig) Set(row setting.Row, text string) error {
	switch {
	case row.StoredIn() == setting.SettingsField:
		return setEntry(&c.Settings, row, text)
	case row.Field == setting.WorkerField:
		return setEntry(&c.WorkerSettings, row, text)
	case row.Key == status.KeyAlertErrorText && text == ValueDefault:
		c.AlertErrorText = nil
		return nil
	}
	value, err := row.Type.Parse(text)
	if err != nil && text == ValueDefault { // the type Custom takes any text, and leaves this word to the setter
		value, err = row.Type.Parse(row.Default)
	}
	if err != nil {
		return err
	}
	return fieldSetters[row.Key](c, string(value))
}

// setEntry sets or removes a setting that is kept as a text in a map.
func setEntry(entries *map[string]string, row setting.Row, text string) error {
	if text == ValueDefault {
		delete(*entries, row.Key)
		return nil
	}
	value, err := row.Type.Parse(text)
	if err != nil {
		return err
	}
	if *entries == nil {
		*entries = make(map[string]string)
	}
	(*entries)[row.Key] = string(value)
	return nil
}

// AppKey is the section with the author's own settings, for all bots or for one. Only the author's
// program interprets it.
const AppKey = "app"

// BotKeys returns the keys of a bot's section in the configuration file.
func BotKeys() []string {
	names := []string{AppKey}
	for _, row := range setting.Rows {
		if row.Scope != setting.Secret {
			names = append(names, row.Key)
		}
	}
	return names
}

// KeyDefaults returns the default of each key that `config get` lists.
func KeyDefaults() map[string]string {
	defaults := make(map[string]string)
	for _, row := range setting.Rows {
		if row.Scope != setting.Local {
			defaults[row.Key] = ShownValue(row, row.Default)
		}
	}
	return defaults
}

// ShownValue writes a value so that a file can have it.
func ShownValue(row setting.Row, value string) string {
	if row.Type.IsText {
		return strconv.Quote(value)
	}
	return value
}

// Apply puts a section of the file into a configuration.
func (f *File) Apply(c BotConfig, bot string, section map[string]entry) error {
	for _, row := range setting.Rows {
		e, ok := section[row.Key]
		if !ok || row.StoredIn() == "" {
			continue
		}
		if err := f.applyKey(c, row, e); err != nil {
			return terminal.Usagef("%s:%d: bots: %s: %s: %w", f.Path, e.line, bot, row.Key, err)
		}
	}
	return nil
}

func (f *File) applyKey(c BotConfig, row setting.Row, e entry) error {
	if decode := FieldDecoders[row.Key]; decode != nil {
		return decode(c.Config, e.node)
	}
	value, err := f.Words(e)
	if err != nil {
		return err
	}
	return c.Set(row, value)
}

func setAPI(c BotConfig, v string) (err error) {
	c.API, err = ParseAPI(v)
	return err
}

// ParseAPI checks the address of Discord's API.
func ParseAPI(v string) (string, error) {
	if !strings.HasPrefix(v, "http://") && !strings.HasPrefix(v, "https://") {
		return "", fmt.Errorf("%q is not an http or https address", v)
	}
	return strings.TrimRight(v, "/"), nil
}

func setIntents(c BotConfig, v string) error {
	i, err := discord.ParseIntentsFor(v, c.Needed)
	if err != nil {
		return err
	}
	c.Intents = uint64(i)
	return nil
}

var shardRange = regexp.MustCompile(`^(?:(\d+)-(\d+)/)?(\d+)$`)

func setShards(c BotConfig, v string) error {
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

func setPlacement(c BotConfig, v string) error {
	if _, err := fsm.ParsePlacement(v); err != nil {
		return err
	}
	c.Placement = v
	return nil
}

// setParsed makes a setter for a value that its row's type has checked completely.
func setParsed(assign func(*fsm.Config, setting.Value)) func(BotConfig, string) error {
	return func(c BotConfig, value string) error {
		assign(c.Config, setting.Value(value))
		return nil
	}
}

func setFailbackAfter(c *fsm.Config, v setting.Value) {
	c.FailbackAfterMS = v.Duration().Milliseconds()
}

func setFollowWorker(c *fsm.Config, follows setting.Value) {
	c.FollowWorker = nil
	if !follows.Bool() {
		c.FollowWorker = new(false)
	}
}

func setRetainTime(c BotConfig, v string) error {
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

func setMaxMemory(c BotConfig, v string) (err error) {
	c.WorkerMaxMemory, err = link.ParseMaxMemory(v)
	return err
}

func setRestartAt(c BotConfig, v string) (err error) {
	c.WorkerRestartAt, err = link.ParseRestartAt(v)
	return err
}

func setCatchUpBytes(c BotConfig, v string) error {
	if v == "default" {
		v = "0"
	}
	n, err := userinput.Size(v, 1)
	if err != nil {
		return fmt.Errorf("%q: %w", v, err)
	}
	c.CatchUpBytes = n
	return nil
}

func setCatchUpTime(c BotConfig, v string) error {
	if v == "default" {
		v = "0"
	}
	d, err := userinput.Duration(v)
	tooShort := d != 0 && d < time.Second
	if err != nil || tooShort {
		return fmt.Errorf("invalid duration %q: must have a unit, and be at least 1s, or 0 for the default", v)
	}
	c.CatchUpMS = d.Milliseconds()
	return nil
}

func setEventDelay(c BotConfig, v string) error {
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

func setJournal(c BotConfig, v string) error {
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

func decodePresence(c *fsm.Config, n *yaml.Node) error {
	value, err := userinput.Value(n, reflect.TypeFor[presence]())
	if err != nil {
		_, why := userinput.Where(err)
		return errors.New(why)
	}
	object, isMapping := value.(map[string]any)
	if value == nil {
		object = map[string]any{}
	} else if !isMapping {
		return errors.New("a mapping is expected")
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

func setWorkerParts(c BotConfig, value string) error {
	if value == "off" || value == "false" { // tools for YAML 1.1 turn off into false
		value = ""
	}
	c.WorkerParts = value
	if _, err := fsm.ParseRanges(value); err != nil {
		return fmt.Errorf("invalid value %q: %w; off turns it off", value, err)
	}
	return nil
}

func setNotice(assign func(*fsm.Config, string)) func(BotConfig, string) error {
	return func(c BotConfig, value string) error {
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

// ValueDefault removes such a key, so that the nodes' flags count again.
const ValueDefault = "default"

// YamlText quotes a text where YAML would take it for something else.
func YamlText(s string) string {
	if written, err := yaml.Marshal(s); err == nil && string(written) == s+"\n" {
		return s
	}
	return strconv.Quote(s)
}
