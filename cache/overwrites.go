package cache

import (
	"slices"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Overwritten returns the permissions that are left of those granted by a member's roles after a channel's overwrites:
// first that of @everyone, then those of the member's roles together, then the member's own (topics/permissions.mdx).
func Overwritten[ID ~uint64](granted uint64, guild, user ID, roles []ID, channel []byte) uint64 {
	var everyone, ofRoles, own struct{ allow, deny uint64 }
	_ = jsonscan.Elements(jsonscan.Get(channel, "permission_overwrites"), func(overwrite []byte) bool {
		id := ID(idOf(overwrite))
		to := &ofRoles
		switch {
		case id == guild:
			to = &everyone
		case id == user:
			to = &own
		case !slices.Contains(roles, id):
			return true
		}
		to.allow |= permissionsIn(overwrite, "allow")
		to.deny |= permissionsIn(overwrite, "deny")
		return true
	})
	p := granted&^everyone.deny | everyone.allow
	p = p&^ofRoles.deny | ofRoles.allow
	p = p&^own.deny | own.allow
	return p &^ permissionAdministrator // only a role can grant it
}

// permissionsIn reads a field that is a set of permissions. Like an id, it is a decimal number in a string.
func permissionsIn(obj []byte, field string) uint64 { return jsonscan.ID(jsonscan.Get(obj, field)) }
