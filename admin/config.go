package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/worker/link"
)

func getConfig(q *request) error {
	var out api.BotConfig
	q.catchUp() // or a `config set` that follows another could find nothing to change
	var err error
	verr := q.view(func(b *fsm.Bot) {
		out.Bot = b.Name
		out.Revision = b.ConfigRev
		out.Config, err = json.Marshal(b.Config)
	})
	if err = errors.Join(verr, err); err != nil {
		return err
	}
	q.w.Header().Set("ETag", `"`+strconv.FormatUint(out.Revision, 10)+`"`)
	return q.json(out)
}

// catchUp waits until the node has applied all that is committed. A node without a leader goes on with what it has.
func (q *request) catchUp() {
	if !q.state.Freshness().Stale {
		q.syncBriefly()
	}
}

// putConfig replaces a bot's configuration. The request has to name the revision that it replaces, in the body or in
// If-Match. Otherwise two operators could undo each other's changes.
func putConfig(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var b api.BotConfig
	if err := q.body(&b); err != nil {
		return err
	}
	match, err := q.ifMatch()
	if err != nil {
		return err
	}
	if match != nil {
		b.Revision = *match
	}
	if b.Revision == 0 || len(b.Config) == 0 {
		return errs.WithHint(fmt.Errorf(`%w: the body must have "revision" and "config"`, errs.ErrBadRequest),
			"GET /v1/config returns the current revision and config")
	}
	if err := q.mayConfigure(bot, b.Config); err != nil {
		return err
	}
	if b.Config, err = q.withOmittedKeys(bot, b.Config); err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	rev, err := q.configure(ctx, bot, b.Revision, b.Config)
	if err != nil {
		return err
	}
	return q.json(map[string]any{"bot": bot, "revision": rev})
}

// rulesOfRemovalByNull are the first rules whose settings stay if a configuration leaves them out, since a client
// leaves out those that are newer than itself. The API is documented to remove an earlier setting that is left out.
const rulesOfRemovalByNull = 10

// withOmittedKeys adds the stored values of the settings from those rules on to a configuration that lacks them. A
// client removes one with null.
func (q *request) withOmittedKeys(bot string, config json.RawMessage) (json.RawMessage, error) {
	var next, stored map[string]json.RawMessage
	if json.Unmarshal(config, &next) != nil || next == nil {
		return config, nil //nolint:nilerr // configure says what is wrong with it
	}
	q.catchUp()
	var now fsm.Config
	if err := q.viewBot(bot, func(b *fsm.Bot) { now = b.Config }); err != nil {
		return nil, err
	}
	text, err := json.Marshal(now)
	if err = errors.Join(err, json.Unmarshal(text, &stored)); err != nil {
		return nil, err
	}
	for _, row := range setting.Rows {
		member := row.StoredIn()
		_, isGiven := next[member]
		if row.Rules >= rulesOfRemovalByNull && !isGiven && stored[member] != nil {
			next[member] = stored[member]
		}
	}
	return json.Marshal(next)
}

// mayConfigure requires the admin right for a configuration that changes the API address, because
// the bot's token is sent there.
func (q *request) mayConfigure(bot string, config []byte) error {
	next, err := fsm.ParseConfig(config)
	if err != nil {
		return nil //nolint:nilerr // configure says what is wrong with it
	}
	same := false
	err = q.viewBot(bot, func(b *fsm.Bot) { same = b.Config.API == next.API })
	if err != nil || same {
		return err
	}
	return q.needs(fsm.AdminAll)
}

// configure replaces a bot's configuration if its revision is still rev, and returns the
// new revision.
func (q *request) configure(ctx context.Context, bot string, rev uint64, config json.RawMessage) (uint64, error) {
	c, err := fsm.ParseConfig(config)
	if err == nil {
		err = checkPresenceFields(c.Presence)
	}
	if err == nil {
		err = CheckConfig(&c)
	}
	if err == nil {
		config, err = json.Marshal(c) // with the presence completed
	}
	if err != nil {
		return 0, errs.WithHint(fmt.Errorf("%w: %w", errs.ErrBadRequest, err),
			"`botnode config show` prints a valid configuration")
	}
	if err := q.checkRules(&c); err != nil {
		return 0, err
	}
	if err := q.checkStandby(bot, &c); err != nil {
		return 0, err
	}
	res, err := q.state.Command(ctx, &fsm.Configure{Bot: bot, Rev: rev, Config: config})
	return res.Version, err
}

// checkRules refuses a setting that the rules in force would ignore.
func (q *request) checkRules(next *fsm.Config) (err error) {
	q.state.View(func(s *fsm.State) {
		row, isTooNew := fsm.NeedsNewerRules(next, s.Rules)
		if isTooNew {
			err = errs.WithHint(
				fmt.Errorf("%w: the key %s can't be used yet: the cluster still uses an older data format "+
					"(rules version %d)", errs.ErrRefused, row.Key, s.Rules),
				"upgrade all nodes; if you used --hold-rules, run `botnode upgrade finalize`")
		}
	})
	return err
}

// checkStandby refuses to turn a standby on for a bot with replicated files, which would never get one.
func (q *request) checkStandby(bot string, next *fsm.Config) error {
	wantsStandby := func(c *fsm.Config) bool { return link.Settings{}.With(c.WorkerSettings).Standby }
	isRefused := false
	err := q.viewBot(bot, func(b *fsm.Bot) {
		isRefused = wantsStandby(next) && !wantsStandby(&b.Config) && b.HasReplicatedPaths()
	})
	if isRefused {
		return fmt.Errorf("%w: standby can't be used with replicated files: only one machine at a time has the files",
			errs.ErrRefused)
	}
	return err
}

// minCatchUpBytes is the smallest allowed catch_up_bytes. A smaller value is most likely a size without its unit, and
// would make the cluster drop events that a worker is about to get.
const minCatchUpBytes = 64 << 10

const dayMS = 24 * 60 * 60 * 1000

// CheckConfig rejects values that a node can't use, and completes the presence and the schedule. It checks
// seeds, files and requests alike.
func CheckConfig(c *fsm.Config) error {
	if len(c.Presence) > 0 {
		var err error
		if c.Presence, err = discord.CompletePresence(c.Presence); err != nil {
			return err
		}
	}
	u, err := url.Parse(c.API)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	switch {
	case err == nil && u.User != nil:
		return errors.New("api: the URL must not contain a user name or password")
	case !isHTTP || u.Host == "":
		return fmt.Errorf("api: %q is not an http or https address", c.API)
	case c.RetainBytes < 0 || c.IdentifyReserve < 0 || c.RESTPerSecond < 0:
		return errors.New("retain_bytes, identify_reserve and rest_per_second must not be negative")
	case !validRetainMS(c.RetainMS):
		return errors.New("retain_ms must be between 86400000 (1 day) and 315360000000 (10 years); " +
			"use 0 for the default, or -1 for no limit")
	case c.CatchUpBytes != 0 && c.CatchUpBytes < minCatchUpBytes:
		return errors.New("catch_up_bytes must be at least 64KiB, or 0 for the default")
	case c.CatchUpMS != 0 && c.CatchUpMS < time.Second.Milliseconds():
		return errors.New("catch_up_ms must be at least 1000 (1 second), or 0 for the default")
	case !validEventDelayMS(c.EventDelayMS):
		return errors.New("event_delay_ms must be between 0 and 1000")
	case c.WorkerMaxMemory != 0 && c.WorkerMaxMemory < link.LeastMaxMemory:
		return errors.New("worker_max_memory must be at least 1048576 (1MiB), or 0 for no limit")
	case c.MaxAttempts < 1:
		return errors.New("max_attempts must be at least 1")
	case c.FailbackAfterMS < 0 || c.FailbackAfterMS > (24*time.Hour).Milliseconds():
		return errors.New("failback_after_ms must be between 0 and 86400000 (1 day)")
	}
	for _, t := range c.Journal {
		if !slices.Contains(discord.AllEvents(), t) {
			return fmt.Errorf("journal: %q is not a Discord event type", t)
		}
	}
	if _, err := fsm.ParsePlacement(c.Placement); err != nil {
		return fmt.Errorf("placement: %w", err)
	}
	if c.WorkerRestartAt != "" {
		if c.WorkerRestartAt, err = link.ParseRestartAt(c.WorkerRestartAt); err != nil {
			return fmt.Errorf("%s: %w", link.KeyRestartAt, err)
		}
	}
	if c.Settings, err = setting.Check(c.Settings); err != nil {
		return err
	}
	return link.CheckOverrides(c.WorkerSettings)
}

// validRetainMS accepts 0 for the default, fsm.RetainOff, and any time from one day to ten years.
func validRetainMS(ms int64) bool {
	if ms == 0 || ms == fsm.RetainOff {
		return true
	}
	return ms >= dayMS && ms <= 3650*dayMS
}

// validEventDelayMS accepts nil for the default, and any delay up to the maximum.
func validEventDelayMS(ms *int64) bool {
	if ms == nil {
		return true
	}
	return *ms >= 0 && *ms <= fsm.MaxEventDelayMS
}

// checkPresenceFields rejects the fields of a presence that discord.CompletePresence would drop.
func checkPresenceFields(presence []byte) error {
	if len(presence) == 0 {
		return nil
	}
	var known struct{ Since, Activities, Status, AFK json.RawMessage }
	in := json.NewDecoder(bytes.NewReader(presence))
	in.DisallowUnknownFields()
	if err := in.Decode(&known); err != nil {
		return fmt.Errorf("invalid presence (its fields are status, activities, since and afk): %w", err)
	}
	return nil
}
