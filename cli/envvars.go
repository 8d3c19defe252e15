package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/suggest"
)

// variablePrefix begins the names of botnode's environment variables.
const variablePrefix = "BOTNODE_"

// adminVariables hold the admin API's token, which has no flag.
var adminVariables = []string{"BOTNODE_ADMIN_TOKEN", "BOTNODE_ADMIN_TOKEN_FILE"}

// serviceLink matches what Kubernetes sets for each service whose name begins with botnode.
var serviceLink = regexp.MustCompile(`^\w*_(SERVICE_(HOST|PORT\w*)=|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP))`)

// unknownVariable is an environment variable that begins with BOTNODE_, but that botnode doesn't read. Such a variable
// is no error, because a program or a script may use the prefix too. The value isn't kept, because it may be a secret.
type unknownVariable struct {
	name  string
	meant string // the known variable that it resembles, or ""
}

// String implements fmt.Stringer.
func (u unknownVariable) String() string {
	if u.meant == "" {
		return u.name + " is not a botnode setting and is ignored"
	}
	return u.name + " is not a botnode setting and is ignored: did you mean " + u.meant + "?"
}

// variables returns the variables of the flags of some scopes, and those of the admin token.
func variables(scopes ...scope) []string {
	names := slices.Clone(adminVariables)
	for _, d := range flags(scopes...) {
		names = append(names, d.env())
	}
	return names
}

// unknownVariables returns the unknown BOTNODE_ variables in environ. bots are the names of the bots that the process
// runs, each of which may have a variable for its token.
func unknownVariables(environ, bots []string) (out []unknownVariable) {
	known := append(variables(scopeGlobal, scopeStart, scopeSeed, scopeRun), "BOTNODE_TOKEN", clientKeyVariable)
	for _, bot := range bots {
		known = append(known, tokenVar(bot))
	}
	for i, name := range known { // the prefix would make all names alike
		known[i] = strings.TrimPrefix(name, variablePrefix)
	}
	for _, pair := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(pair, "=")
		word, ours := strings.CutPrefix(strings.ToUpper(name), variablePrefix)
		exact := name == variablePrefix+word && slices.Contains(known, word)
		if !ours || exact || value == "" || serviceLink.MatchString(pair) {
			continue
		}
		u := unknownVariable{name: name}
		if near := suggest.Closest(word, known); near != "" {
			u.meant = variablePrefix + near
		}
		out = append(out, u)
	}
	return out
}

// noteMistyped warns of unknown variables that look like a misspelling of a variable that a client command reads, such
// as BOTNODE_HTTP. Other unknown variables may be meant for the node, which reports them in its own log.
func (a *caller) noteMistyped() {
	own := variables(scopeGlobal)
	for _, u := range unknownVariables(a.environ(), nil) {
		if slices.Contains(own, u.meant) {
			a.warnf("%s\n", u)
		}
	}
}
