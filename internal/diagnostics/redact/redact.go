// Package redact removes known secrets from texts. It finds them as they are, and as quoting, JSON and URLs
// write them. It doesn't find one that was cut, hashed or encoded in another way.
package redact

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Hidden stands for a secret.
const Hidden = "[hidden]"

// Shortest is the minimum length of a secret. A shorter value could occur anywhere as an ordinary word.
const Shortest = 6

// New returns a function that hides the secrets in a text.
func New(secrets []string) func(string) string {
	var all []string
	for _, s := range secrets {
		spellings := []string{s}
		if strings.Contains(s, "\r") { // of a program's line, only a part between carriage returns is kept
			spellings = append(spellings, strings.Split(s, "\r")...)
		}
		for _, s := range spellings {
			if s = strings.TrimSpace(s); len(s) >= Shortest {
				all = append(all, forms(s)...)
			}
		}
	}
	// The longest first: one secret may begin with another.
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	var pairs []string
	for _, s := range slices.Compact(all) {
		pairs = append(pairs, s, Hidden)
	}
	if len(pairs) == 0 {
		return func(text string) string { return text }
	}
	return strings.NewReplacer(pairs...).Replace
}

// plainVariables are environment variables whose values are never secrets, and often are ordinary words of a program's
// output, such as "production".
var plainVariables = []string{"NODE_ENV", "TZ", "LANG", "LC_ALL", "LOG_LEVEL"}

// IsPlain reports whether the value of a name is no secret. marked are the names that the bot's owner has said so of.
func IsPlain(name string, marked []string) bool {
	return slices.Contains(plainVariables, name) || slices.Contains(marked, name)
}

// ValuesOf returns the secrets of environment variables, which are given as NAME=value. marked is as for IsPlain.
// Output is hidden line by line, so each line of a value is a secret of its own. Programs also make line breaks of \n.
func ValuesOf(variables, marked []string) (secrets []string) {
	for _, pair := range variables {
		if name, value, _ := strings.Cut(pair, "="); !IsPlain(name, marked) {
			for line := range strings.SplitSeq(value, "\n") {
				secrets = append(append(secrets, line), strings.Split(line, `\n`)...)
			}
		}
	}
	return secrets
}

// forms returns the spellings in which a secret may appear: as it is, quoted or escaped in an error, and each of those
// again as JSON writes it in a log or a status.
func forms(secret string) (out []string) {
	for _, s := range []string{secret, inner(strconv.Quote(secret)), url.QueryEscape(secret), url.PathEscape(secret)} {
		out = append(out, s, inJSON(s, true), inJSON(s, false))
	}
	return out
}

func inJSON(s string, escapeHTML bool) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(escapeHTML)
	_ = enc.Encode(s) // a string can always be encoded
	return inner(strings.TrimSpace(b.String()))
}

// inner removes the quotes.
func inner(quoted string) string { return quoted[1 : len(quoted)-1] }
