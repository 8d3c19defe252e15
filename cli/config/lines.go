package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/setting"
	"github.com/botnode/botnode/worker/link"
)

// Line is a key of a bot's section with its value. Each kind of cache has its own key.
type Line struct{ key, value string }

func (l Line) String() string { return l.key + ": " + l.value }

// Lines writes a configuration as the lines of a bot's section.
func Lines(c fsm.Config) []Line {
	lines := []Line{
		{"discord_api", c.API},
		{"intents", input.YamlText(discord.Intents(c.Intents).String())},
		{"shards", input.YamlText(c.Shards)},
		{"placement", input.YamlText(c.Placement)},
		{"failback", strconv.FormatBool(c.Failback)},
		{"failback_after", (time.Duration(c.FailbackAfterMS) * time.Millisecond).String()},
		{"follow_worker", strconv.FormatBool(c.FollowsWorker())},
		{"retain_bytes", strconv.FormatInt(c.RetainBytes, 10)},
		{"max_attempts", strconv.Itoa(c.MaxAttempts)},
		{"identify_reserve", strconv.Itoa(c.IdentifyReserve)},
		{"rest_per_second", strconv.Itoa(c.RESTPerSecond)},
	}
	if c.RetainMS == fsm.RetainOff {
		lines = append(lines, Line{"retain_time", "off"})
	} else if c.RetainMS != 0 {
		lines = append(lines, Line{"retain_time", (time.Duration(c.RetainMS) * time.Millisecond).String()})
	}
	if c.CatchUpBytes != 0 {
		lines = append(lines, Line{"catch_up_bytes", strconv.FormatInt(c.CatchUpBytes, 10)})
	}
	if c.CatchUpMS != 0 {
		lines = append(lines, Line{"catch_up_time", (time.Duration(c.CatchUpMS) * time.Millisecond).String()})
	}
	if c.WorkerParts != "" {
		lines = append(lines, Line{"worker_parts", c.WorkerParts})
	}
	if c.WorkerMaxMemory != 0 {
		lines = append(lines, Line{link.KeyMaxMemory, link.MaxMemoryText(c.WorkerMaxMemory)})
	}
	if c.WorkerRestartAt != "" {
		lines = append(lines, Line{link.KeyRestartAt, strconv.Quote(c.WorkerRestartAt)})
	}
	for _, key := range slices.Sorted(maps.Keys(c.WorkerSettings)) {
		lines = append(lines, Line{key, c.WorkerSettings[key]})
	}
	if c.AlertErrorText != nil {
		lines = append(lines, Line{"alert_error_text", strconv.FormatBool(*c.AlertErrorText)})
	}
	if c.InterruptedNotice != "" {
		lines = append(lines, Line{"interrupted_notice", strconv.Quote(c.InterruptedNotice)})
	}
	if c.DeadMenuNotice != "" {
		lines = append(lines, Line{"dead_menu_notice", strconv.Quote(c.DeadMenuNotice)})
	}
	if ms := c.EventDelayMS; ms != nil && *ms == 0 {
		lines = append(lines, Line{"event_delay", "off"})
	} else if ms != nil {
		lines = append(lines, Line{"event_delay", (time.Duration(*ms) * time.Millisecond).String()})
	}
	if len(c.Journal) > 0 {
		lines = append(lines, Line{"journal", "[" + strings.Join(c.Journal, ", ") + "]"})
	}
	if len(c.Presence) > 0 {
		lines = append(lines, Line{"presence", string(c.Presence)})
	}
	for _, key := range slices.Sorted(maps.Keys(c.Settings)) {
		if row, isKnown := setting.FindEntry(key); isKnown { // `config apply` would refuse a file with another key
			lines = append(lines, Line{key, input.ShownValue(row, c.Settings[key])})
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(c.Caches)) {
		lines = append(lines, Line{cachePrefix + kind, input.PolicyLine(c.Caches[kind])})
	}
	return lines
}

const cachePrefix = "caches."
