// Package access names the rights of admin tokens. The replicated state stores them and the API's client asks for
// them, and neither imports the other.
package access

import "slices"

// AdminRight says what the holder of an admin token may do at the admin API. Each right includes
// the ones before it.
type AdminRight uint8

// The rights of an admin token.
const (
	// AdminRead lets its holder read everything but secrets.
	AdminRead AdminRight = iota + 1
	// AdminOperate lets its holder run the cluster, too: move, drain, configure.
	AdminOperate
	// AdminAll lets its holder do everything: hand out and change secrets, and permanently change
	// the cluster's membership.
	AdminAll
)

// adminRightNames are the names of the rights, as operators write them.
var adminRightNames = [...]string{AdminRead: "read", AdminOperate: "operator", AdminAll: "admin"}

// String returns the right's name.
func (r AdminRight) String() string {
	if int(r) < len(adminRightNames) {
		return adminRightNames[r]
	}
	return "unknown"
}

// Covers reports whether r includes want.
func (r AdminRight) Covers(want AdminRight) bool { return r >= want }

// ParseAdminRight reads what String writes.
func ParseAdminRight(name string) (AdminRight, bool) {
	i := slices.Index(adminRightNames[:], name)
	if i <= 0 {
		return 0, false
	}
	return AdminRight(i), true //nolint:gosec // one of three
}
