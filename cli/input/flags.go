package input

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

// Scope says which commands have a flag. A flag may have several scopes.
type Scope uint8

// The scopes.
const (
	ScopeGlobal Scope = 1 << iota // every command that speaks to a node
	ScopeStart                    // start: settings of this node
	ScopeSeed                     // start: the initial values (seeds) of a new bot's replicated configuration
	ScopeRun                      // run
)

// FlagDef is one row of the table of flags.
type FlagDef struct {
	Scope  Scope
	Name   string
	Value  string // the value's placeholder in help; "" for a switch
	Def    any    // string, bool, int, mebibytes, time.Duration or []string
	Usage  string
	NoFile bool     // not a key of the file
	Words  []string // values for shell completion
}

// Env returns the name of the flag's environment variable.
func (d FlagDef) Env() string {
	return VariablePrefix + strings.ToUpper(strings.ReplaceAll(d.Name, "-", "_"))
}

// Key returns the flag's key in the file.
func (d FlagDef) Key() string { return strings.ReplaceAll(d.Name, "-", "_") }

// InScope returns the definitions of the flags that have any of the scopes.
func InScope(scopes ...Scope) []FlagDef {
	var out []FlagDef
	for _, g := range FlagGroups {
		for _, d := range g.Flags {
			if slices.ContainsFunc(scopes, func(s Scope) bool { return s&d.Scope != 0 }) {
				out = append(out, d)
			}
		}
	}
	return out
}

// AddFlags adds the flags of scopes to a set.
func AddFlags(fs *pflag.FlagSet, scopes ...Scope) {
	for _, d := range InScope(scopes...) {
		switch def := d.Def.(type) {
		case string:
			fs.String(d.Name, def, d.Usage)
		case bool:
			fs.Var(&BoolValue{def}, d.Name, d.Usage)
			fs.Lookup(d.Name).NoOptDefVal = "true"
		case int:
			fs.Var(&countValue{def}, d.Name, d.Usage)
		case time.Duration:
			fs.Duration(d.Name, def, d.Usage)
			normalizeFlagValue(fs.Lookup(d.Name)) // before the placeholder below hides the flag's type
		case mebibytes:
			fs.Var(&def, d.Name, d.Usage)
		case []string:
			fs.StringSlice(d.Name, def, d.Usage)
		}
		f := fs.Lookup(d.Name)
		f.Annotations = map[string][]string{tableAnnotation: {}}
		if d.Value != "" {
			f.Value = placeholderValue{f.Value, d.Value}
			f.DefValue = strings.TrimSuffix(f.DefValue, "[]") // don't show an empty list as a default
			normalizeFlagValue(f)
		}
	}
}

// tableAnnotation marks the flags that AddFlags has added. Other commands have flags of the same names.
const tableAnnotation = "botnode_flag_table"

// FromTable reports whether a flag comes from the table of flags.
func FromTable(f *pflag.Flag) bool { return f.Annotations[tableAnnotation] != nil }

// CompleteFlag has the shell offer words as the values of an existing flag.
func CompleteFlag(c *cobra.Command, name string, words []string) {
	_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// FlagAlias makes a command accept --alias for --name.
func FlagAlias(c *cobra.Command, alias, name string) {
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

// Size returns a flag of type mebibytes, in bytes.
func Size(fs *pflag.FlagSet, name string) int64 {
	n, _ := userinput.Size(Text(fs, name), 1<<20) // pflag has parsed it
	return n
}

// BoolValue is a boolean flag that also accepts yes and on.
type BoolValue struct{ Yes bool }

func (v *BoolValue) String() string { return strconv.FormatBool(v.Yes) }

// Type implements pflag.Value.
func (v *BoolValue) Type() string { return "bool" }

// Set implements pflag.Value.
func (v *BoolValue) Set(text string) (err error) {
	v.Yes, err = userinput.Bool(text)
	return err
}

// Text returns the value of a flag of the table.
func Text(fs *pflag.FlagSet, name string) string { return fs.Lookup(name).Value.String() }

// BoolFlag returns the value of a switch of the table.
func BoolFlag(fs *pflag.FlagSet, name string) bool { return Text(fs, name) == "true" }

// Count returns the value of a flag of the table that is a number.
func Count(fs *pflag.FlagSet, name string) int {
	n, _ := strconv.Atoi(Text(fs, name)) // pflag has parsed it
	return n
}

// List returns a list flag's words, without empty ones.
func List(fs *pflag.FlagSet, name string) []string {
	n, _ := fs.Lookup(name).Value.(placeholderValue)
	v, ok := n.Value.(pflag.SliceValue)
	if !ok {
		return nil
	}
	return slices.DeleteFunc(v.GetSlice(), func(s string) bool { return strings.TrimSpace(s) == "" })
}

// StartFlags returns a set of start's flags, to check values with.
func StartFlags() *pflag.FlagSet {
	fs := pflag.NewFlagSet("start", pflag.ContinueOnError)
	AddFlags(fs, ScopeStart, ScopeSeed)
	return fs
}

// DefaultBot is the name of the bot where there is only one.
const DefaultBot = "default"
