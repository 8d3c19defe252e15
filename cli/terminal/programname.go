package terminal

import (
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// StockName is the program's name in all texts: this package's, and those from nodes, which don't
// know which program will print them.
const StockName = "botnode"

// NameIn returns a pattern that matches StockName followed by one of root's commands.
func NameIn(root *cobra.Command) *regexp.Regexp {
	var words []string
	for _, c := range root.Commands() {
		words = append(words, regexp.QuoteMeta(c.Name()))
	}
	return regexp.MustCompile(`\b` + StockName + ` (` + strings.Join(words, "|") + `)\b`)
}

// WithProgramName puts this program's name into a text: `botnode join` becomes `mybot join`.
func (p *Printer) WithProgramName(text string) string {
	if p.BackupTaken {
		text = strings.ReplaceAll(text, StockName+" backup ", StockName+" snapshot ")
	}
	if p.Name == StockName || p.Named == nil || !strings.Contains(text, StockName) {
		return text
	}
	return p.Named.ReplaceAllString(text, strings.ReplaceAll(p.Name, "$", "$$")+" $1")
}

// RenameInHelp applies WithProgramName to the help of a command and its subcommands.
func (p *Printer) RenameInHelp(c *cobra.Command) {
	c.Short = p.WithProgramName(c.Short)
	c.Long = p.WithProgramName(c.Long)
	c.Example = p.WithProgramName(c.Example)
	for _, fs := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		fs.VisitAll(func(f *pflag.Flag) { f.Usage = p.WithProgramName(f.Usage) })
	}
	for _, sub := range c.Commands() {
		p.RenameInHelp(sub)
	}
}

// RenamingWriter applies WithProgramName to the lines of a log.
type RenamingWriter struct {
	Printer *Printer
	To      io.Writer
}

// Write implements io.Writer.
func (w RenamingWriter) Write(b []byte) (int, error) {
	if _, err := io.WriteString(w.To, w.Printer.WithProgramName(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}
