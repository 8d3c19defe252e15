package input

import (
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/suggest"
)

// VariablePrefix begins the names of botnode's environment variables.
const VariablePrefix = "BOTNODE_"

// adminVariables hold the admin API's token, which has no flag.
var adminVariables = []string{"BOTNODE_ADMIN_TOKEN", "BOTNODE_ADMIN_TOKEN_FILE"}

// serviceLink matches what Kubernetes sets for each service whose name begins with botnode.
var serviceLink = regexp.MustCompile(`^\w*_(SERVICE_(HOST|PORT\w*)=|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP))`)

// UnknownVariable is an environment variable that begins with BOTNODE_, but that botnode doesn't read. Such a variable
// is no error, because a program or a script may use the prefix too. The value isn't kept, because it may be a secret.
type UnknownVariable struct {
	name  string
	Meant string // the known variable that it resembles, or ""
}

// String implements fmt.Stringer.
func (u UnknownVariable) String() string {
	if u.Meant == "" {
		return u.name + " is not a botnode setting and is ignored"
	}
	return u.name + " is not a botnode setting and is ignored: did you mean " + u.Meant + "?"
}

// Variables returns the variables of the flags of some scopes, and those of the admin token.
func Variables(scopes ...Scope) []string {
	names := slices.Clone(adminVariables)
	for _, d := range InScope(scopes...) {
		names = append(names, d.Env())
	}
	return names
}

// UnknownVariables returns the unknown BOTNODE_ variables in environ. bots are the names of the bots that the process
// runs, each of which may have a variable for its token.
func UnknownVariables(environ, bots []string) (out []UnknownVariable) {
	known := append(Variables(ScopeGlobal, ScopeStart, ScopeSeed, ScopeRun), "BOTNODE_TOKEN", ClientKeyVariable)
	for _, bot := range bots {
		known = append(known, TokenVar(bot))
	}
	for i, name := range known { // the prefix would make all names alike
		known[i] = strings.TrimPrefix(name, VariablePrefix)
	}
	for _, pair := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(pair, "=")
		word, ours := strings.CutPrefix(strings.ToUpper(name), VariablePrefix)
		exact := name == VariablePrefix+word && slices.Contains(known, word)
		if !ours || exact || value == "" || serviceLink.MatchString(pair) {
			continue
		}
		u := UnknownVariable{name: name}
		if near := suggest.Closest(word, known); near != "" {
			u.Meant = VariablePrefix + near
		}
		out = append(out, u)
	}
	return out
}
