package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/input/userinput"
)

// scope says which commands have a flag. A flag may have several scopes.
type scope uint8

const (
	scopeGlobal scope = 1 << iota // every command that speaks to a node
	scopeStart                    // start: settings of this node
	scopeSeed                     // start: the initial values (seeds) of a new bot's replicated configuration
	scopeRun                      // run
)

// flagDef is one row of the table of flags.
type flagDef struct {
	scope  scope
	name   string
	value  string // the value's placeholder in help; "" for a switch
	def    any    // string, bool, int, mebibytes, time.Duration or []string
	usage  string
	noFile bool     // not a key of the file
	words  []string // values for shell completion
}

// env returns the name of the flag's environment variable.
func (d flagDef) env() string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(d.name, "-", "_"))
}

// key returns the flag's key in the file.
func (d flagDef) key() string { return strings.ReplaceAll(d.name, "-", "_") }

// flags returns the definitions of the flags that have any of the scopes.
func flags(scopes ...scope) []flagDef {
	var out []flagDef
	for _, g := range flagGroups {
		for _, d := range g.flags {
			if slices.ContainsFunc(scopes, func(s scope) bool { return s&d.scope != 0 }) {
				out = append(out, d)
			}
		}
	}
	return out
}

// addFlags adds the flags of scopes to a set.
func addFlags(fs *pflag.FlagSet, scopes ...scope) {
	for _, d := range flags(scopes...) {
		switch def := d.def.(type) {
		case string:
			fs.String(d.name, def, d.usage)
		case bool:
			fs.Var(&boolValue{def}, d.name, d.usage)
			fs.Lookup(d.name).NoOptDefVal = "true"
		case int:
			fs.Var(&countValue{def}, d.name, d.usage)
		case time.Duration:
			fs.Duration(d.name, def, d.usage)
			normalizeFlagValue(fs.Lookup(d.name)) // before the placeholder below hides the flag's type
		case mebibytes:
			fs.Var(&def, d.name, d.usage)
		case []string:
			fs.StringSlice(d.name, def, d.usage)
		}
		f := fs.Lookup(d.name)
		f.Annotations = map[string][]string{tableAnnotation: {}}
		if d.value != "" {
			f.Value = placeholderValue{f.Value, d.value}
			f.DefValue = strings.TrimSuffix(f.DefValue, "[]") // don't show an empty list as a default
			normalizeFlagValue(f)
		}
	}
}

// tableAnnotation marks the flags that addFlags has added. Other commands have flags of the same names.
const tableAnnotation = "botnode_flag_table"

func fromTable(f *pflag.Flag) bool { return f.Annotations[tableAnnotation] != nil }

// completeFlag has the shell offer words as the values of an existing flag.
func completeFlag(c *cobra.Command, name string, words []string) {
	_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// flagAlias makes a command accept --alias for --name.
func flagAlias(c *cobra.Command, alias, name string) {
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == alias {
			given = name
		}
		return pflag.NormalizedName(given)
	})
	c.Flags().Lookup(name).Usage += " (alias: --" + alias + ")"
}

// placeholderValue gives a flag's value its own placeholder in help texts.
type placeholderValue struct {
	pflag.Value
	name string
}

// Type implements pflag.Value.
func (n placeholderValue) Type() string { return n.name }

// countValue parses a number as people write it; pflag would read 010 as octal.
type countValue struct{ n int }

func (v *countValue) String() string { return strconv.Itoa(v.n) }
func (v *countValue) Type() string   { return "int" }

func (v *countValue) Set(text string) (err error) {
	v.n, err = userinput.Int(text)
	return err
}

// mebibytes is a flag's size in bytes. A number without a unit is read as MiB.
type mebibytes int64

func (v mebibytes) Type() string { return "size" }

func (v mebibytes) String() string {
	if v%(1<<20) != 0 {
		return fmt.Sprintf("%dB", int64(v))
	}
	return strconv.FormatInt(int64(v>>20), 10)
}

func (v *mebibytes) Set(text string) error {
	n, err := userinput.Size(text, 1<<20)
	*v = mebibytes(n)
	return err
}

// size returns a flag of type mebibytes, in bytes.
func size(fs *pflag.FlagSet, name string) int64 {
	n, _ := userinput.Size(text(fs, name), 1<<20) // pflag has parsed it
	return n
}

// boolValue is a boolean flag that also accepts yes and on.
type boolValue struct{ yes bool }

func (v *boolValue) String() string { return strconv.FormatBool(v.yes) }
func (v *boolValue) Type() string   { return "bool" }

func (v *boolValue) Set(text string) (err error) {
	v.yes, err = userinput.Bool(text)
	return err
}

func text(fs *pflag.FlagSet, name string) string { return fs.Lookup(name).Value.String() }

func boolFlag(fs *pflag.FlagSet, name string) bool { return text(fs, name) == "true" }

func count(fs *pflag.FlagSet, name string) int {
	n, _ := strconv.Atoi(text(fs, name)) // pflag has parsed it
	return n
}

// list returns a list flag's words, without empty ones.
func list(fs *pflag.FlagSet, name string) []string {
	n, _ := fs.Lookup(name).Value.(placeholderValue)
	v, ok := n.Value.(pflag.SliceValue)
	if !ok {
		return nil
	}
	return slices.DeleteFunc(v.GetSlice(), func(s string) bool { return strings.TrimSpace(s) == "" })
}

// startFlags returns a set of start's flags, to check values with.
func startFlags() *pflag.FlagSet {
	fs := pflag.NewFlagSet("start", pflag.ContinueOnError)
	addFlags(fs, scopeStart, scopeSeed)
	return fs
}
