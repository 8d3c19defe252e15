package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/input/userinput"
)

// file is a configuration file: this node's keys, and the bots.
type file struct {
	path string
	keys map[string]entry
	bots map[string]map[string]entry
	app  entry // the author's own settings for all bots; app.node is nil without any
	// revisions has, by bot, the revision from which `config show` wrote its section, if the file says that.
	revisions map[string]string
}

// entry is a value of the file with its line.
type entry struct {
	node *yaml.Node
	line int
}

// maxFile bounds a configuration file, in bytes.
const maxFile = 1 << 20

// readFile reads a configuration file and refuses keys that it doesn't know.
func readFile(path string) (*file, error) {
	b, err := textfile.Read(path, maxFile)
	if err != nil {
		return nil, &usageError{err}
	}
	return parseFile(path, b)
}

func parseFile(path string, b []byte) (*file, error) {
	f := &file{path: path, bots: map[string]map[string]entry{}}
	root, err := userinput.Parse(b)
	if err != nil {
		return nil, f.errorAt("", err)
	}
	if root == nil {
		return f, nil
	}
	known := []string{"bots", appKey}
	for _, d := range flags(scopeStart) {
		if !d.noFile {
			known = append(known, d.key())
		}
	}
	if f.keys, err = f.mapping(root, known, ""); err != nil {
		return nil, err
	}
	if app, ok := f.keys[appKey]; ok {
		f.app = app
		delete(f.keys, appKey)
	}
	bots, ok := f.keys["bots"]
	delete(f.keys, "bots")
	if !ok {
		return f, nil
	}
	names, err := f.mapping(bots.node, nil, "bots: ")
	if err != nil {
		return nil, err
	}
	f.revisions = revisionsOf(b, names)
	for name, section := range names {
		if f.bots[name], err = f.mapping(section.node, botKeys(), "bots: "+name+": "); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// mapping returns the entries of a mapping. known lists the keys that it may
// have, nil for any.
func (f *file) mapping(n *yaml.Node, known []string, where string) (map[string]entry, error) {
	if err := f.checkMapping(n, where); err != nil {
		return nil, err
	}
	out := make(map[string]entry)
	for keyNode, value := range userinput.Pairs(n) {
		key := userinput.Text(keyNode)
		line := keyNode.Line
		if known != nil && !slices.Contains(known, key) {
			return nil, f.unknown(line, where, key, known)
		}
		if _, twice := out[key]; twice {
			return nil, usagef("%s:%d: %s%s is set twice", f.path, line, where, key)
		}
		out[key] = entry{node: value, line: line}
	}
	return out, nil
}

// checkMapping refuses what is neither a mapping nor empty.
func (f *file) checkMapping(n *yaml.Node, where string) error {
	if n.Kind != yaml.MappingNode && !userinput.IsNull(n) {
		return usagef("%s:%d: %sexpected a map of keys to values", f.path, n.Line, where)
	}
	return nil
}

func (f *file) unknown(line int, where, key string, known []string) error {
	hint := keyHint(key, known)
	if where == "" && slices.Contains(botKeys(), key) {
		hint = "this is a per-bot key: put it under `bots:` and the bot's name, such as `default:`"
	}
	if secret, found := findSecretURLKey(key); found {
		hint = secret.what + " is a secret: " + secret.cure()
	}
	return usagef("%s:%d: %sunknown key %q: %s", f.path, line, where, key, hint)
}

// keyHint suggests the known key that is closest to an unknown key. If none is close, it lists all known keys.
func keyHint(key string, known []string) string {
	if near := suggest.Closest(key, known); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return "valid keys are " + strings.Join(slices.Sorted(slices.Values(known)), ", ")
}

// fill sets each flag from the file, unless the command line or the environment has already set the flag.
func (f *file) fill(fs *pflag.FlagSet) error {
	for _, d := range flags(scopeStart) {
		e, ok := f.keys[d.key()]
		if !ok || fs.Changed(d.name) {
			continue
		}
		value, err := f.words(e)
		if err == nil {
			err = fs.Set(d.name, value)
		}
		if err != nil {
			return usagef("%s:%d: %s: %w", f.path, e.line, d.key(), err)
		}
	}
	return nil
}

// words returns a scalar's text, or a sequence's texts joined by commas.
func (f *file) words(e entry) (string, error) {
	switch n := e.node; {
	case n.Kind == yaml.SequenceNode:
		var out []string
		for _, v := range n.Content {
			word, err := f.words(entry{node: v, line: e.line})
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
	return "", usagef("%s:%d: expected a scalar value", f.path, e.line)
}

// settings returns the author's own settings for a bot: the file's app: section, overridden key by
// key by the bot's own app: section.
func (f *file) settings(bot string) (*yaml.Node, error) {
	out := userinput.Mapping()
	for _, e := range []entry{f.app, f.bots[bot][appKey]} {
		if e.node == nil {
			continue
		}
		if err := f.checkMapping(e.node, appKey+": "); err != nil {
			return nil, err
		}
		out = userinput.Without(out, e.node)
		out.Content = append(out.Content, e.node.Content...)
	}
	return out, nil
}

// configure hands a program its settings.
func (f *file) configure(p Program) error {
	app, err := f.settings(p.Name)
	if err != nil {
		return err
	}
	if p.Settings != nil {
		values := make(map[string]any)
		if err = userinput.Decode(app, &values); err == nil {
			err = p.Settings(values)
		}
	}
	if p.Configure != nil && err == nil {
		err = p.Configure(app)
	}
	if err != nil {
		return f.errorAt(appKey+": ", err)
	}
	return nil
}

// errorAt turns err into a usage error, with its position in the file if it is a YAML error.
func (f *file) errorAt(where string, err error) error {
	line, why := userinput.Where(err)
	switch {
	case line > 0:
		return usagef("%s:%d: %s%s", f.path, line, where, why)
	case errors.As(err, new(*userinput.Error)):
		return usagef("%s: %s%s", f.path, where, why)
	}
	return &usageError{err}
}

// botNames returns the names of the file's bots, sorted.
func (f *file) botNames() []string { return slices.Sorted(maps.Keys(f.bots)) }
