package admin

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// cachePage is how many objects are read under one lock of the state. Longer lists are read in
// several steps, so that readers don't delay applying the log.
const cachePage = 5000

// guildKinds are the lists of a guild that the API shows.
var guildKinds = []cache.Kind{
	cache.Channels, cache.Roles, cache.Members, cache.Emojis, cache.VoiceStates, cache.Threads,
	cache.Stickers, cache.Presences, cache.StageInstances, cache.ScheduledEvents, cache.SoundboardSounds,
}

func getGuild(q *request) error {
	id, err := q.snowflake("id")
	if err != nil {
		return err
	}
	return q.object("guild", func(c *cache.Cache) ([]byte, bool) { return c.Guild(id) })
}

func getUser(q *request) error {
	id, err := q.snowflake("id")
	if err != nil {
		return err
	}
	return q.object("user", func(c *cache.Cache) ([]byte, bool) { return c.User(id) })
}

// object answers with one of Discord's objects as it is cached.
func (q *request) object(what string, get func(*cache.Cache) ([]byte, bool)) error {
	var raw []byte
	var ok bool
	if err := q.view(func(b *fsm.Bot) { raw, ok = get(b.Cache()) }); err != nil {
		return err
	}
	if !ok {
		return errs.WithHint(fmt.Errorf("%w: %s %s is not cached", errs.ErrNotFound, what, q.PathValue("id")),
			"`botnode cache stats` shows each cache's size and policy")
	}
	q.w.Header().Set("Content-Type", "application/json")
	_, _ = q.w.Write(raw) // the client is gone if this fails
	return nil
}

// guildList is one of a guild's lists.
type guildList struct {
	q     *request
	bot   string
	kind  cache.Kind
	guild discord.Snowflake
}

// page is one part of a guild's list.
type page struct {
	objects [][]byte
	next    discord.Snowflake // start of the next page, 0 after the last
	guild   bool              // the guild is cached
}

// read reads up to limit objects whose ids are at least from. If end isn't 0, the ids are also below end.
func (l guildList) read(from, end discord.Snowflake, limit int) (page, error) {
	var p page
	err := l.q.viewBot(l.bot, func(b *fsm.Bot) {
		c := b.Cache()
		_, p.guild = c.Guild(l.guild)
		for id, raw := range c.GuildList(l.kind, l.guild, from) {
			if end != 0 && id >= end {
				return
			}
			if len(p.objects) == limit {
				p.next = id
				return
			}
			p.objects = append(p.objects, raw)
		}
	})
	return p, err
}

// skip passes over n objects, beginning at the id from, and returns the id of the next object. It returns 0 if the list
// ends first.
func (l guildList) skip(from discord.Snowflake, n int) (discord.Snowflake, error) {
	for n > 0 && from != 0 {
		p, err := l.read(from, 0, min(n, l.q.pageSize))
		if err != nil {
			return 0, err
		}
		from = p.next
		n -= len(p.objects)
	}
	return from, nil
}

func getGuildList(q *request) error {
	guild, err := q.snowflake("id")
	if err != nil {
		return err
	}
	kind, err := cache.ParseKind(q.PathValue("kind"))
	if err != nil || !slices.Contains(guildKinds, kind) {
		return errs.WithHint(fmt.Errorf("%w: unknown kind of guild object %q", errs.ErrNotFound, q.PathValue("kind")),
			"valid kinds include channels, roles, members, emojis, voice_states, threads")
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	limit, err := q.number("limit")
	if err != nil {
		return err
	}
	cursor, err := q.number("cursor")
	if err != nil {
		return err
	}
	return guildList{q, bot, kind, guild}.write(discord.Snowflake(cursor), int(min(limit, math.MaxInt)))
}

// write responds with an array of limit objects, or of all for 0. The header Botnode-Cursor has the
// start of the next page.
//
// The header is sent before the objects. So for a page that takes several reads, the page's end is looked up in
// advance, which avoids holding the whole page in memory. Objects that are added meanwhile make the page longer than
// limit.
func (l guildList) write(from discord.Snowflake, limit int) error {
	p, err := l.read(from, 0, min(cmp.Or(limit, l.q.pageSize), l.q.pageSize))
	if err != nil {
		return err
	}
	if !p.guild && len(p.objects) == 0 {
		return errs.WithHint(fmt.Errorf("%w: guild %s is not cached", errs.ErrNotFound, l.guild),
			"`botnode cache stats` shows what is cached")
	}
	var end discord.Snowflake
	if limit > 0 {
		if end, err = l.skip(p.next, limit-len(p.objects)); err != nil {
			return err
		}
	}
	if end != 0 {
		l.q.w.Header().Set(wire.CursorHeader, end.String())
	}
	l.q.w.Header().Set("Content-Type", "application/json")
	l.q.headerSent = true
	out := &arrayWriter{q: l.q}
	for {
		for _, raw := range p.objects {
			if err := out.object(raw); err != nil {
				return err
			}
		}
		if p.next == 0 || p.next == end {
			return out.end()
		}
		if p, err = l.read(p.next, end, l.q.pageSize); err != nil {
			return err
		}
	}
}

// arrayWriter writes a JSON array of raw objects.
type arrayWriter struct {
	q *request
	n int
}

func (w *arrayWriter) object(raw []byte) error {
	sep := ","
	if w.n == 0 {
		sep = "["
	}
	if w.n%1000 == 0 {
		w.q.extendDeadline()
	}
	w.n++
	if _, err := w.q.w.Write([]byte(sep)); err != nil {
		return err
	}
	_, err := w.q.w.Write(raw)
	return err
}

func (w *arrayWriter) end() error {
	end := "]\n"
	if w.n == 0 {
		end = "[]\n"
	}
	_, err := w.q.w.Write([]byte(end))
	return err
}

func getCacheStats(q *request) error {
	var out []api.CacheStats
	if err := q.view(func(b *fsm.Bot) { out = cacheStats(b) }); err != nil {
		return err
	}
	return q.json(out)
}

func cacheStats(b *fsm.Bot) []api.CacheStats {
	out := []api.CacheStats{}
	for _, k := range b.Cache().Stats() {
		out = append(out, api.CacheStats{
			Bot: b.Name, Kind: k.Kind.String(), Policy: policyText(k.Policy),
			Count: k.Count, Bytes: k.Bytes, Evicted: k.Evicted, Sweeping: k.Sweeping,
		})
	}
	return out
}

func policyText(p cache.Policy) string {
	text := p.Mode.String()
	if p.MaxCount > 0 {
		text += fmt.Sprintf(" %d objects", p.MaxCount)
	}
	if p.MaxBytes > 0 {
		text += fmt.Sprintf(" %d bytes", p.MaxBytes)
	}
	if p.Filter != nil {
		text += " if " + p.Filter.String()
	}
	return text
}
