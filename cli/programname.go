package cli

import (
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// stockName is the program's name in all texts: this package's, and those from nodes, which don't
// know which program will print them.
const stockName = "botnode"

// nameIn returns a pattern that matches stockName followed by one of root's commands.
func nameIn(root *cobra.Command) *regexp.Regexp {
	var words []string
	for _, c := range root.Commands() {
		words = append(words, regexp.QuoteMeta(c.Name()))
	}
	return regexp.MustCompile(`\b` + stockName + ` (` + strings.Join(words, "|") + `)\b`)
}

// withProgramName puts this program's name into a text: `botnode join` becomes `mybot join`.
func (p *printer) withProgramName(text string) string {
	if p.backupTaken {
		text = strings.ReplaceAll(text, stockName+" backup ", stockName+" snapshot ")
	}
	if p.name == stockName || p.named == nil || !strings.Contains(text, stockName) {
		return text
	}
	return p.named.ReplaceAllString(text, strings.ReplaceAll(p.name, "$", "$$")+" $1")
}

// renameInHelp applies withProgramName to the help of a command and its subcommands.
func (p *printer) renameInHelp(c *cobra.Command) {
	c.Short = p.withProgramName(c.Short)
	c.Long = p.withProgramName(c.Long)
	c.Example = p.withProgramName(c.Example)
	for _, fs := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		fs.VisitAll(func(f *pflag.Flag) { f.Usage = p.withProgramName(f.Usage) })
	}
	for _, sub := range c.Commands() {
		p.renameInHelp(sub)
	}
}

// renamingWriter applies withProgramName to the lines of a log.
type renamingWriter struct {
	p *printer
	w io.Writer
}

// Write implements io.Writer.
func (w renamingWriter) Write(b []byte) (int, error) {
	if _, err := io.WriteString(w.w, w.p.withProgramName(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}
