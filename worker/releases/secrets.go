package releases

import (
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
	// setting matches a value with a telling name in JSON, YAML, TOML, an .npmrc or code.
	setting = regexp.MustCompile(`(?i)(?:` + secretWords + `|key|pass|webhook|dsn)[\w-]*["']?[ \t]*[:=][ \t]*` +
		`("(?:\\.|[^"\\\n])*"|'[^'\n]*'|[^\s,]+)`)
	// secretFile matches the files whose whole text is a secret, such as token.txt.
	secretFile = regexp.MustCompile(`(?i)(token|secret|password)s?(\.txt)?$|\.(pem|key)$`)
)

// hider returns a function that removes secrets from the output of a release's install and program. That output is
// shown to people who aren't allowed to read the bot's files. The secrets are the node's tokens, the values of `botnode
// env` and in .env files, the values with telling names in variables and in the bot's small files, and whatever looks
// like a credential in a URL or an assignment.
func (in *Installer) hider(release, small fileset.Set) func(string) string {
	env := &in.o.Worker.Environment
	secrets := slices.Concat(env.Secrets, []string{env.Token}, secretsIn(small), redact.ValuesOf(in.variables()))
	for _, pair := range env.Variables {
		if name, value, _ := strings.Cut(pair, "="); secretName.MatchString(name) {
			secrets = append(secrets, strings.Split(value, "\n")...)
		}
	}
	sets := []fileset.Set{release, small}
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

// maxSettings is the size, in bytes, above which a file is taken for data, and isn't searched for secrets.
const maxSettings = 64 << 10

// secretsIn returns the lines of the secrets that the bot's files of settings seem to have.
func secretsIn(set fileset.Set) (lines []string) {
	for f := range set.All() {
		if f.Size() > maxSettings {
			continue
		}
		text := textOf(set, f.Path)
		if secretFile.MatchString(f.Path) {
			lines = append(lines, strings.Split(text, "\n")...)
		}
		for _, m := range setting.FindAllStringSubmatch(text, -1) {
			lines = append(lines, linesOf(m[1])...)
		}
	}
	return lines
}

// valuesOf returns the lines of the variables' values.
func valuesOf(vars map[string]string) (lines []string) {
	for _, value := range vars {
		lines = append(lines, linesOf(value)...)
	}
	return lines
}

// linesOf returns the lines of a value, without its quotes. Output is hidden line by line, so a secret of several lines
// would never match as a whole.
func linesOf(value string) []string {
	value = strings.Trim(value, "\"'` \t")
	return strings.Split(strings.ReplaceAll(value, `\n`, "\n"), "\n")
}
