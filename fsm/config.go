package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/internal/operator/setting"
)

// Config is a bot's configuration, on which all nodes agree. The effects of commands depend on it, so it must not
// differ between nodes. Flags and files only give it its first value, at the bot's first start.
//
// A new setting gets no field here, but a row in package setting. Its value is then an entry of Settings.
type Config struct {
	// API is the base URL of Discord's REST API, with its version.
	API string `json:"api"`
	// Intents is the gateway's bit set.
	Intents uint64 `json:"intents"`
	// Shards is "auto", "manual", a number, or "LO-HI/N" for a part of N.
	Shards string `json:"shards"`
	// Placement is "spread" or "prefer:a,b+c".
	Placement string `json:"placement"`
	// Failback returns shards and the worker to a preferred node once it is back and stable.
	Failback bool `json:"failback"`
	// FailbackAfterMS is how long that node must first have been up without a break, in
	// milliseconds.
	FailbackAfterMS int64 `json:"failback_after_ms"`
	// FollowWorker has the shards and the leadership follow the worker; nil stands for true.
	FollowWorker *bool `json:"follow_worker,omitempty"`
	// Presence is the raw object of the presence that IDENTIFY carries.
	Presence json.RawMessage `json:"presence,omitempty"`
	// Journal says which event types enter the journal without a handler:
	// empty for all but TYPING_START and PRESENCE_UPDATE.
	Journal []string `json:"journal,omitempty"`
	// RetainBytes bounds the journal's newest entries for readers that follow.
	RetainBytes int64 `json:"retain_bytes"`
	// RetainMS bounds the age of finished events, dead letters and cached messages; 0 stands for the default, and
	// RetainOff for no bound.
	RetainMS int64 `json:"retain_ms,omitempty"`
	// CatchUpBytes and CatchUpMS bound the events that wait for a consumer; 0 stands for the default.
	CatchUpBytes int64 `json:"catch_up_bytes,omitempty"`
	CatchUpMS    int64 `json:"catch_up_ms,omitempty"`
	// WorkerParts spreads the worker over the nodes. It is "", PartsOfManager, or what ParseRanges reads.
	WorkerParts string `json:"worker_parts,omitempty"`
	// WorkerSettings override the nodes' flags that say how the worker is run, by the names of link.SettingKeys. The
	// map is never changed in place.
	WorkerSettings map[string]string `json:"worker_settings,omitempty"`
	// WorkerMaxMemory restarts the worker when its processes have more bytes of memory; 0 stands for no limit.
	WorkerMaxMemory int64 `json:"worker_max_memory,omitempty"`
	// WorkerRestartAt is a cron expression for the times at which the worker is restarted, or "".
	WorkerRestartAt string `json:"worker_restart_at,omitempty"`
	// AlertErrorText overrides the nodes' flag that adds the errors' texts to alerts, unless it is nil.
	AlertErrorText *bool `json:"alert_error_text,omitempty"`
	// InterruptedNotice and DeadMenuNotice are what a worker's users are told: see NoticeText. "" stands for the
	// default text, and NoticeOff for no notice.
	InterruptedNotice string `json:"interrupted_notice,omitempty"`
	DeadMenuNotice    string `json:"dead_menu_notice,omitempty"`
	// EventDelayMS is how long an event may wait to share an entry of the log with others; nil stands for the default.
	EventDelayMS *int64 `json:"event_delay_ms,omitempty"`
	// MaxAttempts is how often an entry is started before it is a dead letter.
	MaxAttempts int `json:"max_attempts"`
	// IdentifyReserve is how many identifies of the daily limit stay unused.
	IdentifyReserve int `json:"identify_reserve"`
	// RESTPerSecond is the whole cluster's global limit of REST requests. 0 means 50 at Discord's
	// own address, and at any other from its first global 429 on.
	RESTPerSecond int `json:"rest_per_second,omitempty"`
	// Caches maps a kind of cached object to its policy.
	Caches map[string]CachePolicy `json:"caches,omitempty"`
	// Settings has the settings from version 0.5 on that are set, by their keys. setting.Of reads them. The map is
	// never changed in place.
	Settings map[string]string `json:"settings,omitempty"`
}

// CachePolicy is one kind's policy as the configuration writes it.
type CachePolicy struct {
	Mode     string `json:"mode"` // off, on, bounded
	MaxCount int    `json:"max_count,omitempty"`
	MaxBytes int64  `json:"max_bytes,omitempty"`
	// Filter says which objects are kept: see cache.Filter.
	Filter string `json:"filter,omitempty"`
}

// policy validates p and converts it.
func (p CachePolicy) policy() (out cache.Policy, err error) {
	if p.MaxCount < 0 || p.MaxBytes < 0 {
		return out, errors.New("max_count and max_bytes must not be negative")
	}
	bounds := p.MaxCount > 0 || p.MaxBytes > 0
	switch {
	case p.Mode == "bounded" && !bounds:
		return out, errors.New("mode \"bounded\" requires max_count or max_bytes")
	case p.Mode == "bounded":
		out = cache.Policy{Mode: cache.Bounded, MaxCount: p.MaxCount, MaxBytes: p.MaxBytes}
	case p.Mode != "on" && p.Mode != "off":
		return out, fmt.Errorf("invalid mode %q: must be \"off\", \"on\" or \"bounded\"", p.Mode)
	case bounds:
		return out, fmt.Errorf("max_count and max_bytes require mode \"bounded\", not %q", p.Mode)
	case p.Mode == "on":
		out.Mode = cache.On
	case p.Filter != "":
		return out, errors.New("a filter can't be used with mode \"off\"")
	}
	out.Filter, err = cache.ParseFilter(p.Filter)
	return out, err
}

// DefaultConfig returns the configuration of a bot that sets nothing. Configure takes from these defaults whatever its
// JSON leaves out. So a change here changes the effect of a command, and needs new rules.
func DefaultConfig() Config {
	return Config{
		API:             "https://discord.com/api/v10",
		Shards:          "auto",
		Placement:       "spread",
		FailbackAfterMS: 10_000,
		RetainBytes:     32 << 20,
		MaxAttempts:     5,
		IdentifyReserve: 5,
	}
}

// encode returns c's JSON, equal for equal configurations. Plain fields and raw
// JSON that was parsed before always marshal.
func (c *Config) encode() []byte {
	b, _ := json.Marshal(c)
	return b
}

// Policies returns the cache policies that c asks for, over the defaults.
func (c *Config) Policies() (cache.Policies, error) {
	p := cache.DefaultPolicies()
	for _, name := range slices.Sorted(maps.Keys(c.Caches)) { // sorted, so that all nodes report the same error
		kind, err := cache.ParseKind(name)
		if err == nil {
			p[kind], err = c.Caches[name].policy()
		}
		if err != nil {
			return p, fmt.Errorf("cache policy of %s: %w", name, err)
		}
	}
	return p, nil
}

// ParseConfig parses a configuration's JSON and rejects unknown keys. Configure is less strict,
// since it has to accept what a newer version wrote.
func ParseConfig(raw []byte) (Config, error) {
	c := DefaultConfig()
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&c); err != nil {
		return c, err
	}
	for _, key := range slices.Sorted(maps.Keys(c.Settings)) {
		if _, isKnown := setting.FindEntry(key); !isKnown {
			return c, fmt.Errorf(`unknown key %q in "settings": check its spelling, and this node's version`, key)
		}
	}
	if _, err := ParseShards(c.Shards); err != nil {
		return c, fmt.Errorf("shards: %w", err)
	}
	if _, err := ParseRanges(c.WorkerParts); err != nil {
		return c, fmt.Errorf("worker_parts: %w", err)
	}
	if err := CheckNoticeText(c.InterruptedNotice); err != nil {
		return c, fmt.Errorf("interrupted_notice: %w", err)
	}
	if err := CheckNoticeText(c.DeadMenuNotice); err != nil {
		return c, fmt.Errorf("dead_menu_notice: %w", err)
	}
	_, err := c.Policies()
	return c, err
}

// Configure creates a bot or changes its configuration.
//
// Guard: Rev is the revision in force, AddRev for a new bot, and changeShards accepts the shards.
// A repeat that carries what is already in force is answered OK. Effect: cache policies, bounds and
// limits apply at once, and cached objects follow by Sweep. The leader and the owners act on the
// rest.
type Configure struct {
	Bot    string
	Rev    uint64
	Config []byte // JSON of a Config; validated before it is proposed
}

func (c *Configure) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.bytes(&c.Config)
}

func (c *Configure) apply(s *State) Result {
	if c.Bot == "" {
		return refused("bot name is required")
	}
	cfg := DefaultConfig()
	if err := json.Unmarshal(c.Config, &cfg); err != nil {
		return refused("the configuration is not valid JSON")
	}
	cfg.dropNewerSettings(s.Rules)
	policies, err := cfg.Policies()
	if err != nil {
		return refused(err.Error())
	}
	b := s.bots[c.Bot]
	if b == nil {
		if c.Rev != s.AddRev(c.Bot) {
			return Result{Code: Conflict, Msg: "the bot does not exist"}
		}
		b = s.removed[c.Bot]
		if b == nil {
			b = newBot(c.Bot)
		}
		delete(s.removed, c.Bot)
		b.cache = cache.New(policies)
		s.bots[c.Bot] = b
	} else if c.Rev != b.ConfigRev {
		if c.Rev+1 == b.ConfigRev && bytes.Equal(cfg.encode(), b.Config.encode()) {
			return Result{Version: b.ConfigRev} // a repeat
		}
		return Result{
			Code: Conflict, Version: b.ConfigRev,
			Msg: "the configuration was modified concurrently (revision mismatch)",
		}
	}
	if why := b.changeShards(s, cfg.Shards); why != "" {
		return refused(why)
	}
	if s.BotsHeld != "" && cfg.API != b.Config.API { // a RESUME would go to the previous Discord's gateway
		for _, sh := range b.sortedShards() {
			sh.forgetSession()
			s.changes.touch(b.Name, sh.Key)
		}
	}
	partsChange := cfg.WorkerParts != b.Config.WorkerParts
	if b.Config.Failback && !cfg.Failback && s.hasRules(rulesNeededHome) {
		b.Home.IsReturning = false // the leader begins the return again if the worker needs its home
	}
	b.Config = cfg
	if partsChange {
		b.changePartsSetting()
	}
	b.ConfigRev++
	b.cache.SetPolicies(policies)
	s.reconcileConsumers()
	return Result{Version: b.ConfigRev}
}

// Layout puts a shard count in force and creates the shards From to To.
//
// Guard: the bot has no layout yet, or this one; only Succession gives it more shards. A first
// layout that the configuration doesn't ask for is a late repeat, and is refused.
type Layout struct {
	Bot      string
	Total    uint32
	From, To uint32 // the first and the last shard that this cluster runs
}

func (c *Layout) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Total)
	x.uint(&c.From)
	x.uint(&c.To)
}

// MaxShards bounds a layout.
const MaxShards = 1 << 16

func (c *Layout) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if c.Total == 0 || c.Total > MaxShards || c.From > c.To || c.To >= c.Total {
		return refused(
			"the shard count must be between 1 and 65536, and a shard range LO-HI must have LO <= HI < count")
	}
	if b.Layout != 0 && b.Layout != c.Total {
		return refused("the given shard count doesn't match the bot's current shard count")
	}
	if s.hasRules(rulesOtherShards) && b.Layout == 0 && c.contradicts(b.Config.Shards) {
		return refused("the given shard count doesn't match the bot's `shards` setting")
	}
	anew := b.Layout == 0
	b.Layout = c.Total
	for k := c.From; k <= c.To; k++ {
		key := ShardKey{Layout: c.Total, Index: k}
		sh := b.shards[key]
		if sh == nil {
			sh = b.newShard(key)
			b.shards[key] = sh
		}
		if anew {
			sh.Parked = false // the shard was left parked if the shard count was changed, and is now changed back
		}
	}
	return Result{}
}

// contradicts reports whether a bot's `shards` setting names a shard count or a range that differs from the command's.
func (c *Layout) contradicts(setting string) bool {
	set, err := ParseShards(setting)
	return err == nil && set.Total != 0 && set != ShardSet{Total: c.Total, From: c.From, To: c.To}
}

// Interest is an event type and the handlers that want it. Without handlers, the journal takes the
// type for followers only.
type Interest struct {
	Type     string
	Handlers []string
}

// Interests replaces the event types that the journal takes for followers, besides those that a
// shard's owner has handlers for.
//
// Guard: Rev is the revision in force, or a late repeat would bring the list of
// an older program back. A repeat that carries what is already in force is
// answered OK.
type Interests struct {
	Bot  string
	Rev  uint64
	List []Interest
}

func (c *Interests) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	wireInterests(x, &c.List)
}

func (c *Interests) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	next := newHandlerTable(c.List)
	switch {
	case c.Rev == b.InterestsRev:
		b.interests = next
		b.InterestsRev++
	case c.Rev+1 != b.InterestsRev || !maps.EqualFunc(next, b.interests, slices.Equal):
		return Result{
			Code: Conflict, Version: b.InterestsRev, Msg: "the list of event types to record was modified concurrently",
		}
	}
	return Result{Version: b.InterestsRev}
}
