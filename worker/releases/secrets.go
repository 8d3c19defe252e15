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

const secretWords = `(?:token|secret|passw(?:or)?d|_pass|_key|apikey|_auth|credentials?)`

var (
	envName     = regexp.MustCompile(`\.env$|(^|/)\.env\.[^/]+$`)
	exampleName = regexp.MustCompile(`(example|sample|template)[^/]*$`)
	secretName  = regexp.MustCompile(`(?i)` + secretWords + `(_|$)`)
	// assignment matches a secret in a command, a URL's query or an .npmrc.
	assignment = regexp.MustCompile(`(?i)(` + secretWords + `=)("[^"]*"|'[^']*'|[^\s&;` + "`" + `]+)`)
	userInfo   = regexp.MustCompile(`://[^/\s]+@`)
)

// hider returns what removes secrets from an install's output, which those may see who can't read the bot's files.
func (in *Installer) hider(release fileset.Set) func(string) string {
	env := &in.o.Worker.Environment
	home, _ := envfile.Read(filepath.Join(in.store.home, ".env")) // then an install can't read it either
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
				vars, _ := envfile.Parse(f.Reader()) // it is in memory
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

// valuesOf splits values into lines, since output is hidden line by line.
func valuesOf(vars map[string]string) (lines []string) {
	for _, value := range vars {
		value = strings.ReplaceAll(strings.Trim(value, "\"'` \t"), `\n`, "\n")
		lines = append(lines, strings.Split(value, "\n")...)
	}
	return lines
}
