package releases

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/envfile"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/internal/redact"
)

// secretWords are the parts of a name which suggest that its value is a secret.
const secretWords = `(?:token|secret|passw(?:or)?d|_pass|_key|apikey|_auth|credentials?)`

var (
	envName     = regexp.MustCompile(`\.env$|(^|/)\.env\.[^/]+$`)
	exampleName = regexp.MustCompile(`(example|sample|template)[^/]*$`)
	secretName  = regexp.MustCompile(`(?i)` + secretWords + `(_|$)`)
	// assignment matches a secret in a command, a URL's query or an .npmrc.
	assignment = regexp.MustCompile(`(?i)(` + secretWords + `=)("[^"]*"|'[^']*'|[^\s&;` + "`" + `]+)`)
	userInfo   = regexp.MustCompile(`://[^/\s]+@`)
)

// hider returns a function that removes secrets from the output of a release's install and program. That output is
// shown to people who aren't allowed to read the bot's files. The secrets are the node's tokens, the values in .env
// files and in variables with telling names, and whatever looks like a credential in a URL or an assignment.
func (in *Installer) hider(release fileset.Set) func(string) string {
	env := &in.o.Worker.Environment
	// If this fails, an install can't read the file either.
	home, _ := envfile.Read(filepath.Join(in.store.home, ".env"))
	secrets := slices.Concat(env.Secrets, []string{env.Token}, valuesOf(home))
	for _, pair := range env.Variables {
		if name, value, _ := strings.Cut(pair, "="); secretName.MatchString(name) {
			secrets = append(secrets, strings.Split(value, "\n")...)
		}
	}
	sets := []fileset.Set{release}
	in.withBot(func(b *fsm.Bot) { sets = append(sets, b.Files.Set, b.Files.Put) })
	for _, set := range sets {
		for f := range set.All() {
			if envName.MatchString(f.Path) && !exampleName.MatchString(f.Path) {
				vars, _ := envfile.Parse(f.Reader()) // reading from memory can't fail
				secrets = append(secrets, valuesOf(vars)...)
			}
		}
	}
	known := redact.New(secrets)
	return func(text string) string {
		text = known(text)
		if hide := in.o.Worker.Hide; hide != nil {
			text = hide(text)
		}
		text = userInfo.ReplaceAllString(text, "://"+redact.Hidden+"@")
		return assignment.ReplaceAllString(text, "${1}"+redact.Hidden)
	}
}

// valuesOf returns the lines of the variables' values. Output is hidden line by line, so a secret of several lines
// would never match as a whole.
func valuesOf(vars map[string]string) (lines []string) {
	for _, value := range vars {
		value = strings.ReplaceAll(strings.Trim(value, "\"'` \t"), `\n`, "\n")
		lines = append(lines, strings.Split(value, "\n")...)
	}
	return lines
}
