package input

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/input/userinput"
)

// File is a configuration file: this node's keys, and the bots.
type File struct {
	Path string
	Keys map[string]entry
	Bots map[string]map[string]entry
	app  entry // the author's own settings for all bots; app.node is nil without any
	// revisions has, by bot, the revision from which `config show` wrote its section, if the file says that.
	revisions map[string]string
}

// entry is a value of the file with its line.
type entry struct {
	node *yaml.Node
	line int
}

// MaxFile bounds a configuration file, in bytes.
const MaxFile = 1 << 20

// ReadFile reads a configuration file and refuses keys that it doesn't know.
func ReadFile(path string) (*File, error) {
	b, err := textfile.Read(path, MaxFile)
	if err != nil {
		return nil, &terminal.UsageError{Err: err}
	}
	return parseFile(path, b)
}

func parseFile(path string, b []byte) (*File, error) {
	f := &File{Path: path, Bots: map[string]map[string]entry{}}
	root, err := userinput.Parse(b)
	if err != nil {
		return nil, f.ErrorAt("", err)
	}
	if root == nil {
		return f, nil
	}
	known := []string{"bots", AppKey}
	for _, d := range InScope(ScopeStart) {
		if !d.NoFile {
			known = append(known, d.Key())
		}
	}
	if f.Keys, err = f.mapping(root, known, ""); err != nil {
		return nil, err
	}
	if app, ok := f.Keys[AppKey]; ok {
		f.app = app
		delete(f.Keys, AppKey)
	}
	bots, ok := f.Keys["bots"]
	delete(f.Keys, "bots")
	if !ok {
		return f, nil
	}
	names, err := f.mapping(bots.node, nil, "bots: ")
	if err != nil {
		return nil, err
	}
	f.revisions = revisionsOf(b, names)
	for name, section := range names {
		if f.Bots[name], err = f.mapping(section.node, BotKeys(), "bots: "+name+": "); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// mapping returns the entries of a mapping. known lists the keys that it may
// have, nil for any.
func (f *File) mapping(n *yaml.Node, known []string, where string) (map[string]entry, error) {
	if err := f.checkMapping(n, where); err != nil {
		return nil, err
	}
	out := make(map[string]entry)
	for keyNode, value := range userinput.Pairs(n) {
		key := userinput.Text(keyNode)
		line := keyNode.Line
		if known != nil && !slices.Contains(known, key) {
			return nil, f.Unknown(line, where, key, known)
		}
		if _, twice := out[key]; twice {
			return nil, terminal.Usagef("%s:%d: %s%s is set twice", f.Path, line, where, key)
		}
		out[key] = entry{node: value, line: line}
	}
	return out, nil
}

// checkMapping refuses what is neither a mapping nor empty.
func (f *File) checkMapping(n *yaml.Node, where string) error {
	if n.Kind != yaml.MappingNode && !userinput.IsNull(n) {
		return terminal.Usagef("%s:%d: %sexpected a map of keys to values", f.Path, n.Line, where)
	}
	return nil
}

// Unknown returns the error for a key that the file must not have, with a hint at the key that was meant.
func (f *File) Unknown(line int, where, key string, known []string) error {
	hint := KeyHint(key, known)
	if where == "" && slices.Contains(BotKeys(), key) {
		hint = "this is a per-bot key: put it under `bots:` and the bot's name, such as `default:`"
	}
	if secret, found := FindSecretURLKey(key); found {
		hint = secret.what + " is a secret: " + secret.cure()
	}
	return terminal.Usagef("%s:%d: %sunknown key %q: %s", f.Path, line, where, key, hint)
}

// KeyHint suggests the known key that is closest to an unknown key. If none is close, it lists all known keys.
func KeyHint(key string, known []string) string {
	if near := suggest.Closest(key, known); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return "valid keys are " + strings.Join(slices.Sorted(slices.Values(known)), ", ")
}

// Fill sets each flag from the file, unless the command line or the environment has already set the flag.
func (f *File) Fill(fs *pflag.FlagSet) error {
	for _, d := range InScope(ScopeStart) {
		e, ok := f.Keys[d.Key()]
		if !ok || fs.Changed(d.Name) {
			continue
		}
		value, err := f.Words(e)
		if err == nil {
			err = fs.Set(d.Name, value)
		}
		if err != nil {
			return terminal.Usagef("%s:%d: %s: %w", f.Path, e.line, d.Key(), err)
		}
	}
	return nil
}

// Words returns a scalar's text, or a sequence's texts joined by commas.
func (f *File) Words(e entry) (string, error) {
	switch n := e.node; {
	case n.Kind == yaml.SequenceNode:
		var out []string
		for _, v := range n.Content {
			word, err := f.Words(entry{node: v, line: e.line})
			if err != nil {
				return "", err
			}
			out = append(out, word)
		}
		return strings.Join(out, ","), nil
	case userinput.IsNull(n):
		return "", nil
	case n.Kind == yaml.ScalarNode:
		return userinput.Text(n), nil
	}
	return "", terminal.Usagef("%s:%d: expected a scalar value", f.Path, e.line)
}

// Settings returns the author's own settings for a bot: the file's app: section, overridden key by
// key by the bot's own app: section.
func (f *File) Settings(bot string) (*yaml.Node, error) {
	out := userinput.Mapping()
	for _, e := range []entry{f.app, f.Bots[bot][AppKey]} {
		if e.node == nil {
			continue
		}
		if err := f.checkMapping(e.node, AppKey+": "); err != nil {
			return nil, err
		}
		out = userinput.Without(out, e.node)
		out.Content = append(out.Content, e.node.Content...)
	}
	return out, nil
}

// ErrorAt turns err into a usage error, with its position in the file if it is a YAML error.
func (f *File) ErrorAt(where string, err error) error {
	line, why := userinput.Where(err)
	switch {
	case line > 0:
		return terminal.Usagef("%s:%d: %s%s", f.Path, line, where, why)
	case errors.As(err, new(*userinput.Error)):
		return terminal.Usagef("%s: %s%s", f.Path, where, why)
	}
	return &terminal.UsageError{Err: err}
}

// BotNames returns the names of the file's bots, sorted.
func (f *File) BotNames() []string { return slices.Sorted(maps.Keys(f.Bots)) }
