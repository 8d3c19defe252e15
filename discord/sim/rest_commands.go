package sim

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"sync"
)

// apps is the application commands, by scope: "" is global, else a guild's id.
type apps struct {
	mu     sync.Mutex // guards what follows
	scopes map[string]*table
	perms  map[string]raw
	days   map[string]*creates
	ids    idGen
}

func newApps(entryPoint bool) *apps {
	a := &apps{scopes: map[string]*table{}, perms: map[string]raw{}, days: map[string]*creates{}}
	if entryPoint {
		// Discord creates this command when an Activity is switched on.
		a.upsert("", 0, commandForm{Type: typeEntryPoint}, encode(obj{
			"name": "launch", "description": "Launch simbot", "handler": 2,
			"integration_types": []int{0, 1}, "contexts": []int{0, 1, 2},
		}), a.scope(""))
	}
	return a
}

func (a *apps) scope(name string) *table {
	t := a.scopes[name]
	if t == nil {
		fresh := newTable(0)
		t = &fresh
		a.scopes[name] = t
	}
	return t
}

func commandRoutes() []route {
	const inGuild = "/applications/{app}/guilds/{guild}"
	out := []route{
		on("GET", inGuild+"/commands/permissions", "commands.permissions", emptyList),
		on("GET", inGuild+"/commands/{command}/permissions", "commands.permissions", getPermissions),
		on("PUT", inGuild+"/commands/{command}/permissions", "commands.permissions", putPermissions),
	}
	for _, base := range []string{"/applications/{app}", inGuild} {
		out = append(out,
			on("GET", base+"/commands", "commands.list", listCommands),
			on("POST", base+"/commands", "commands.create", createCommand),
			on("PUT", base+"/commands", "commands.put", putCommands),
			on("GET", base+"/commands/{command}", "commands.get", getCommand),
			on("PATCH", base+"/commands/{command}", "commands.edit", editCommand),
			on("DELETE", base+"/commands/{command}", "commands.delete", dropCommand),
		)
	}
	return out
}

// inApp runs f under the lock with the scope of the path; key is the command's id.
func (c *call) inApp(last bool, f func(t *table, scope string, key ID) reply) reply {
	a := c.srv.apps
	if app := c.id(0); app != BotID && app != applicationOf(c.token()) {
		return unknown(10002, "Application")
	}
	rest := c.p[1:]
	var key ID
	if last {
		key = ParseID(rest[len(rest)-1])
		rest = rest[:len(rest)-1]
	}
	scope := ""
	if len(rest) > 0 {
		scope = rest[0]
	}
	if scope != "" && !c.srv.inGuild(ParseID(scope)) {
		return apiError(http.StatusForbidden, 50001, "Missing Access")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.scope(scope)
	if _, has := t.rows[key]; last && !has {
		return unknown(10063, "application command")
	}
	return f(t, scope, key)
}

func listCommands(c *call) reply {
	return c.inApp(false, func(t *table, _ string, _ ID) reply { return ok(t.array()) })
}

// commandKey identifies a command within its scope.
type commandKey struct {
	name string
	kind int
}

// commands returns the ids of a scope's commands.
func (t *table) commands() map[commandKey]ID {
	out := make(map[commandKey]ID, len(t.keys))
	for _, id := range t.keys {
		var f commandForm
		if json.Unmarshal(t.rows[id], &f) == nil {
			out[commandKey{f.Name, f.Type}] = id
		}
	}
	return out
}

// upsert creates a command in t, or overwrites the command id if id isn't 0.
func (a *apps) upsert(scope string, id ID, f commandForm, given raw, t *table) raw {
	if id == 0 {
		id = a.ids.next()
	}
	full := obj{
		"description":                "",
		"default_member_permissions": nil, "name_localizations": nil, "description_localizations": nil, "nsfw": false,
		"integration_types": []int{0}, "contexts": nil,
	}
	maps.Copy(full, decode(given))
	maps.Copy(full, obj{"id": id, "application_id": BotID, "version": a.ids.next()})
	if scope != "" {
		full["guild_id"] = scope
	} else {
		full["dm_permission"] = true
	}
	full["type"] = f.Type
	t.put(id, encode(full))
	return t.rows[id]
}

func createCommand(c *call) reply {
	f, p := readCommand(c.body)
	if p != nil {
		return p.reply()
	}
	return c.inApp(false, func(t *table, scope string, _ ID) reply {
		known := t.commands()
		id := known[commandKey{f.Name, f.Type}]
		if id == 0 {
			known[commandKey{f.Name, f.Type}] = 0
			if refusal := c.srv.apps.refuses(scope, known, 1); refusal != nil {
				return *refusal
			}
		}
		r := c.srv.apps.upsert(scope, id, f, c.body, t)
		if id == 0 {
			return created(r)
		}
		return ok(r)
	})
}

// putCommands replaces all commands of the scope; those that keep their name keep their id.
func putCommands(c *call) reply {
	var list []json.RawMessage
	if !c.json(&list) {
		return apiError(http.StatusBadRequest, 50035, "Invalid Form Body")
	}
	forms, wanted, p := readCommands(list)
	if p != nil {
		return p.reply()
	}
	return c.inApp(false, func(t *table, scope string, _ ID) reply {
		known := t.commands()
		fresh := 0
		if hasEntryPoint(known) && !hasEntryPoint(wanted) {
			return apiError(http.StatusBadRequest, 50240,
				"You cannot remove this app's Entry Point command in a bulk update operation. "+
					"Please include the Entry Point command in your update request or delete it separately.")
		}
		for key := range wanted {
			if known[key] == 0 {
				fresh++
			}
		}
		if refusal := c.srv.apps.refuses(scope, wanted, fresh); refusal != nil {
			return *refusal
		}
		keep := newTable(len(list))
		for i, f := range forms {
			c.srv.apps.upsert(scope, known[commandKey{f.Name, f.Type}], f, raw(list[i]), &keep)
		}
		*t = keep
		return ok(t.array())
	})
}

// typeEntryPoint is the type of the command that starts an Activity.
const typeEntryPoint = 4

func hasEntryPoint(commands map[commandKey]ID) bool {
	for key := range commands {
		if key.kind == typeEntryPoint {
			return true
		}
	}
	return false
}

// drop deletes all commands of a guild, or the global ones for 0.
func (a *apps) drop(guild ID) {
	scope := ""
	if guild != 0 {
		scope = guild.String()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.scopes, scope)
}

// Commands lists the names of the commands that a guild has of its own, or of the
// global ones for 0.
func (s *Server) Commands(guild ID) (names []string) {
	scope := ""
	if guild != 0 {
		scope = guild.String()
	}
	s.apps.mu.Lock()
	defer s.apps.mu.Unlock()
	for key := range s.apps.scope(scope).commands() {
		names = append(names, key.name)
	}
	slices.Sort(names)
	return names
}

func getCommand(c *call) reply {
	return c.inApp(true, func(t *table, _ string, id ID) reply { return ok(t.rows[id]) })
}

func editCommand(c *call) reply {
	return c.inApp(true, func(t *table, _ string, id ID) reply {
		next := with(with(t.rows[id], c.fields()), obj{"version": c.srv.apps.ids.next()})
		if _, p := readCommand(next); p != nil {
			return p.reply()
		}
		t.put(id, next)
		return ok(t.rows[id])
	})
}

func dropCommand(c *call) reply {
	return c.inApp(true, func(t *table, _ string, id ID) reply {
		t.del(id)
		return noContent()
	})
}

func getPermissions(c *call) reply {
	return c.inApp(true, func(_ *table, scope string, id ID) reply {
		if r, has := c.srv.apps.perms[scope+"/"+id.String()]; has {
			return ok(r)
		}
		return unknown(10066, "application command permissions")
	})
}

func putPermissions(c *call) reply {
	return c.inApp(true, func(_ *table, scope string, id ID) reply {
		r := with(c.body, obj{"id": id, "application_id": BotID, "guild_id": scope})
		c.srv.apps.perms[scope+"/"+id.String()] = r
		return ok(r)
	})
}
