package releases

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// secretWords are the parts of a name which suggest that its value is a secret.
const secretWords = `(?:token|secret|passw(?:or)?d|_pass|_key|apikey|_auth|credentials?)`

var (
	secretName = regexp.MustCompile(`(?i)` + secretWords + `(_|$)`)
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
// like a credential in a URL or an assignment. The function spares the names that are plain at the time of its call.
func (in *Installer) hider(release, small fileset.Set) func(string) string {
	env := &in.o.Worker.Environment
	known := knownSecrets{
		tokens: append(slices.Clone(env.Secrets), env.Token), settings: secretsIn(small), variables: in.variables(),
	}
	for _, pair := range env.Variables {
		if name, _, _ := strings.Cut(pair, "="); secretName.MatchString(name) {
			known.settings = append(known.settings, redact.ValuesOf([]string{pair}, nil)...)
		}
	}
	sets := []fileset.Set{release, small}
	in.withBot(func(b *fsm.Bot) { sets = append(sets, b.Files.Set, b.Files.Put) })
	for _, set := range sets {
		for f := range set.All() {
			if envfile.HasName(f.Path) {
				entries, _ := envfile.Decode(f.Reader()) // reading from memory can't fail
				known.variables = append(known.variables, entries.Pairs()...)
			}
		}
	}
	return func(text string) string {
		var plain []string
		in.withBot(func(b *fsm.Bot) { plain = b.Env.Plain })
		text = known.hider(plain)(text)
		if hide := in.o.Worker.Hide; hide != nil {
			text = hide(text)
		}
		text = userInfo.ReplaceAllString(text, "://"+redact.Hidden+"@")
		return assignment.ReplaceAllString(text, "${1}"+redact.Hidden)
	}
}

// knownSecrets are the texts that an installer has found to hide.
type knownSecrets struct {
	tokens    []string
	settings  []string // the values with telling names
	variables []string // those of `botnode env` and of .env files, as NAME=value

	mu    sync.Mutex // guards what follows
	plain []string   // the names that hide spares
	hide  func(string) string
}

// hider returns the function that hides the secrets, but not the values of plain names.
func (k *knownSecrets) hider(plain []string) func(string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.hide == nil || !slices.Equal(plain, k.plain) {
		// A plain name may be a telling one too, as CACHE_KEY is. So the variables alone decide about their values.
		values := redact.ValuesOf(k.variables, nil)
		isValue := func(s string) bool { return slices.Contains(values, s) }
		settings := slices.DeleteFunc(slices.Clone(k.settings), isValue)
		k.hide = redact.New(slices.Concat(k.tokens, settings, redact.ValuesOf(k.variables, plain)))
		k.plain = plain
	}
	return k.hide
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

// linesOf returns the lines of a value, without its quotes. Output is hidden line by line, so a secret of several lines
// would never match as a whole.
func linesOf(value string) []string {
	value = strings.Trim(value, "\"'` \t")
	return strings.Split(strings.ReplaceAll(value, `\n`, "\n"), "\n")
}
