//go:build unix

package chaos

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// This file has the worker's listeners for the events of a community.

// givenRole is a role that the worker has given to a member.
type givenRole struct{ guild, user, role discord.Snowflake }

// cacheMiss is a role that a process has given, and then hasn't found in its cache.
type cacheMiss struct {
	givenRole
	span // of the request, unless wasCached is set
	// wasCached means that the cache has had the role, and has lost it.
	wasCached bool
}

func (p *workerProgram) onCommunityEvent(e *testworker.Event, event *communityEvent) error {
	if e.HasOvertaken {
		p.books.r.did("overtake")
	}
	p.Do(p.checkGivenRoles)
	job := event.job()
	if event.isCommand() {
		return p.work(e, workerJob{name: job, answer: func() error { return p.giveRoles(e, event) }})
	}
	p.Do(func() {
		// A request that is repeated causes a second event with the same content.
		earlier, hasBegun := p.books.lastRun(job)
		if event.kind == discord.EventGuildMemberUpdate && hasBegun && earlier.key != e.Key {
			job += "/" + e.Key
		}
		p.books.noteEnd(p.books.noteRun(p, e, job, false), nil)
	})
	return nil
}

// giveRoles adds one role, and then sets all roles to those in the cache and another one, as the libraries do.
func (p *workerProgram) giveRoles(e *testworker.Event, command *communityEvent) error {
	first := givenRole{guild: command.Guild, user: command.Author.ID}
	var next discord.Snowflake
	if _, err := fmt.Sscanf(command.Content, rolesCommand, &first.role, &next); err != nil {
		return err
	}
	member := fmt.Sprintf("/guilds/%d/members/%d", first.guild, first.user)
	began := time.Now()
	if err := p.Request(e, http.MethodPut, fmt.Sprint(member, "/roles/", first.role), struct{}{}); err != nil {
		return err
	}
	roles := p.Cache.Roles(first.guild, first.user)
	if slices.Contains(roles, first.role) {
		p.books.r.did("own-change")
		p.Do(func() { p.givenRoles = append(p.givenRoles, first) })
	} else {
		p.books.noteMiss(cacheMiss{givenRole: first, span: span{began, time.Now()}})
	}
	return p.Request(e, http.MethodPatch, member, map[string]any{"roles": append(roles, next)})
}

// checkGivenRoles notices if an older event has undone one of the process's own changes in its cache.
func (p *workerProgram) checkGivenRoles() {
	p.givenRoles = slices.DeleteFunc(p.givenRoles, func(given givenRole) (isLost bool) {
		roles := p.Cache.Roles(given.guild, given.user) // nil if a new session's guild has come without the member
		isLost = roles != nil && !slices.Contains(roles, given.role)
		if isLost {
			p.books.noteMiss(cacheMiss{givenRole: given, span: span{time.Now(), time.Now()}, wasCached: true})
		}
		return isLost
	})
}

// noteMiss records a miss, unless the role has really been taken away: two commands of one member may run at once.
func (w *workerBooks) noteMiss(miss cacheMiss) {
	for _, c := range w.r.communities {
		if c.hasTakenAway(miss.givenRole) {
			return
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.misses = append(w.misses, miss)
}

func (c *community) hasTakenAway(given givenRole) bool {
	wasGiven := false
	for _, e := range c.readEvents() {
		if e.Guild != given.guild || e.User.ID != given.user {
			continue
		}
		hasRole := slices.Contains(e.Roles, given.role)
		if wasGiven && !hasRole {
			return true
		}
		wasGiven = hasRole
	}
	return false
}
