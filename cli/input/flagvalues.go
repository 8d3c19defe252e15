package input

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/input/userinput"
)

// NormalizeFlagValues applies normalizeFlagValue to the flags of a command and its subcommands.
func NormalizeFlagValues(c *cobra.Command) {
	c.Flags().VisitAll(normalizeFlagValue)
	c.PersistentFlags().VisitAll(normalizeFlagValue)
	for _, sub := range c.Commands() {
		NormalizeFlagValues(sub)
	}
}

// normalizeFlagValue makes a flag take values as people write them: ~ in a path, and days in a duration. A path flag is
// recognized by its placeholder in the help, FILE or DIR, so there is no list of flags from which a new flag could be
// missing.
func normalizeFlagValue(f *pflag.Flag) {
	if _, done := f.Value.(rewritten); done {
		return
	}
	switch placeholder, _ := pflag.UnquoteUsage(f); {
	case placeholder == "FILE", placeholder == "DIR":
		f.Value = rewritten{f.Value, userinput.Home}
	case f.Value.Type() == "duration":
		f.Value = rewritten{f.Value, goDuration}
		if f.DefValue == "0s" {
			f.DefValue = "0" // the help leaves out a default of "0", whatever the flag's type
		}
	}
}

// rewritten is a flag's value whose text is rewritten before it is set.
type rewritten struct {
	pflag.Value
	rewrite func(string) (string, error)
}

// Set implements pflag.Value.
func (r rewritten) Set(text string) error {
	text, err := r.rewrite(text)
	if err != nil {
		return err
	}
	return r.Value.Set(text)
}

// goDuration rewrites a duration so that pflag can read it.
func goDuration(text string) (string, error) {
	d, err := userinput.Duration(text)
	return d.String(), err
}
