// Package access names the rights of admin tokens. It is a package of its own because both the replicated state and the
// API's client need the rights, and neither of them may import the other.
package access

import "slices"

// AdminRight says what the holder of an admin token may do at the admin API. Compare rights with Covers.
type AdminRight uint8

// The rights of an admin token.
const (
	// AdminRead lets its holder read everything but secrets.
	AdminRead AdminRight = iota + 1
	// AdminOperate lets its holder run the cluster, too: move, drain, configure.
	AdminOperate
	// AdminAll lets its holder do everything but deploy: hand out and change secrets, and permanently change
	// the cluster's membership.
	AdminAll
	// AdminDeploy lets its holder read, replace a worker's code and files, and restart or stop the worker. No other
	// right includes it, since a cluster without tokens gives AdminAll to the node's account.
	AdminDeploy
	// AdminOperateOrDeploy is no right of a token. It is what a request needs that either of those rights allows.
	AdminOperateOrDeploy
)

// How to get a token with AdminDeploy, in a cluster with admin tokens and in one without.
const (
	HintDeploy = "with a token that has the admin right, run " +
		"`botnode admin-token create deployer --right deploy --out deploy-token`" + useDeployToken
	HintFirstDeploy = "run `botnode admin-token create ops --right admin --out ops-token` " +
		"(from then on every request needs a token), and `BOTNODE_ADMIN_TOKEN_FILE=ops-token " +
		"botnode admin-token create deployer --right deploy --out deploy-token`" + useDeployToken

	useDeployToken = "; then deploy with BOTNODE_ADMIN_TOKEN_FILE=deploy-token, " +
		"and without BOTNODE_ADMIN_TOKEN"
)

// HintOtherAccount says how an account other than the node's gets in.
const HintOtherAccount = "without a token, only the node's own account and root get in. " +
	"One of them can run `botnode admin-token create ops --right admin --out ops-token`, " +
	"set BOTNODE_ADMIN_TOKEN_FILE=ops-token from then on, and create a token for each other account. " +
	"Prometheus needs no token at the node's --metrics-addr"

// adminRightNames are the names of the rights, as operators write them.
var adminRightNames = [...]string{AdminRead: "read", AdminOperate: "operator", AdminAll: "admin", AdminDeploy: "deploy"}

// String returns the right's name.
func (r AdminRight) String() string {
	if r == AdminOperateOrDeploy {
		return "operator or deploy"
	}
	if int(r) < len(adminRightNames) {
		return adminRightNames[r]
	}
	return "unknown"
}

// Covers reports whether r includes want.
func (r AdminRight) Covers(want AdminRight) bool {
	if want == AdminOperateOrDeploy {
		return r.Covers(AdminOperate) || r.Covers(AdminDeploy)
	}
	if r == AdminDeploy {
		return want == AdminDeploy || want == AdminRead
	}
	return want <= r && r <= AdminAll
}

// ParseAdminRight reads what String writes.
func ParseAdminRight(name string) (AdminRight, bool) {
	i := slices.Index(adminRightNames[:], name)
	if i <= 0 {
		return 0, false
	}
	return AdminRight(i), true //nolint:gosec // one of four
}
