package filekind

import (
	"regexp"
	"strings"
	"sync"

	"github.com/botnode/botnode/worker/addon"
)

// settingsName matches what comes before the first dot in the name of a Settings file.
var settingsName = regexp.MustCompile(`^(bot[_-]?)?(config|configuration|settings|secrets?|credentials|auth|token)$`)

// The names of files and of folders that the add-ons needn't know, in the patterns of notstate.txt.
var (
	fileNames = map[Kind]string{
		Database:       "*.db *.db0 *.sqlite *.sqlite0 *.duckdb",
		SettingsFormat: "*.json *.jsonc *.json0 *.yml *.yaml *.toml *.ini *.txt *.js *.cjs *.mjs *.ts *.py",
		Secret:         ".env .npmrc .yarnrc.yml",
		EnvVariant:     ".env.*",
		Placeholder:    ".gitkeep .gitignore .gitattributes .keep .placeholder .empty .ds_store",
		Local:          ".git node_modules .venv __pycache__ botnode-data botnode-releases botnode-aside .botnode-*",
		Test:           "*.test.* *.spec.* test_*.py *_test.py conftest.py tests.py",
		HandEdited:     ".* config config.* config-* config_* configuration.*",
	}
	folderNames = map[Kind]string{
		Dependency | Foreign: ".venv",
		BuildFolder:          "dist build out generated",
		Test:                 "test tests __tests__ __mocks__",
		HandEdited:           "locale locales i00n translations assets",
	}
)

// These give the kinds for the first word of a line in notstate.txt. All that it names is NotState too.
var (
	fileLines = map[string]Kind{
		"file": 0, "file:source": Source, "file:script": Script, "file:manifest": Manifest, "file:lock": Lock,
		"file:compiled": Compiled, "file:tooling": Tooling, "file:log": Log, "file:own": Own,
	}
	folderLines = map[string]Kind{"dependencies": Dependency | Foreign, "foreign": Foreign, "scratch": 0}
)

type ruleSet struct{ files, folders, notForeign patterns }

var rules = sync.OnceValue(func() *ruleSet {
	r := new(ruleSet)
	for kind, words := range fileNames {
		r.files.add(kind, words)
	}
	for _, suffix := range []string{"-journal", "-wal", "-shm"} {
		r.files.add(Journal, strings.ReplaceAll(fileNames[Database]+" ", " ", suffix+" "))
	}
	for kind, words := range folderNames {
		r.folders.add(kind, words)
	}
	for line := range strings.Lines(addon.NotState) {
		first, words, _ := strings.Cut(line, " ")
		if kind, ok := fileLines[first]; ok {
			r.files.add(kind|NotState, words)
		}
		if kind, ok := folderLines[first]; ok {
			r.folders.add(kind|NotState, words)
		}
		if first == "not-foreign" {
			r.notForeign.add(Foreign, words)
		}
	}
	return r
})

// pattern gives kinds to the names that it matches.
type pattern struct {
	parts []string // split at the asterisks
	kind  Kind
}

// patterns are sorted by their last byte, so that a name is compared with few of them. A take-over may ask for the
// kinds of thousands of files.
type patterns [256][]pattern

func (ps *patterns) add(kind Kind, words string) {
	for word := range strings.FieldsSeq(words) {
		last := word[len(word)-1]
		ps[last] = append(ps[last], pattern{strings.Split(word, "*"), kind})
	}
}

// match returns the kinds of all patterns that match a name in lower case.
func (ps *patterns) match(name string) (k Kind) {
	if name == "" {
		return 0
	}
	name = strings.Map(digitToZero, name)
	for _, last := range []byte{name[len(name)-1], '*'} {
		for _, p := range ps[last] {
			if p.matches(name) {
				k |= p.kind
			}
		}
	}
	return k
}

func (p pattern) matches(name string) bool {
	switch len(p.parts) {
	case 1: // such as package.json
		return name == p.parts[0]
	case 2: // such as *.log or requirements*.txt
		return strings.HasPrefix(name, p.parts[0]) && strings.HasSuffix(name, p.parts[1])
	}
	return strings.Contains(name, p.parts[1]) // such as *.tmp.*
}

// digitToZero prepares a name for the patterns, in which 0 stands for any digit.
func digitToZero(r rune) rune {
	if r >= '0' && r <= '9' {
		return '0'
	}
	return r
}
