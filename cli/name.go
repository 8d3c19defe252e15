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

// own puts this program's name into a text: `botnode join` becomes `mybot join`.
func (p *printer) own(text string) string {
	if p.name == stockName || p.named == nil {
		return text
	}
	return p.named.ReplaceAllString(text, strings.ReplaceAll(p.name, "$", "$$")+" $1")
}

// ownHelp applies own to the help of a command and its subcommands.
func (p *printer) ownHelp(c *cobra.Command) {
	c.Short, c.Long, c.Example = p.own(c.Short), p.own(c.Long), p.own(c.Example)
	for _, fs := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		fs.VisitAll(func(f *pflag.Flag) { f.Usage = p.own(f.Usage) })
	}
	for _, sub := range c.Commands() {
		p.ownHelp(sub)
	}
}

// ownWriter applies own to the lines of a log.
type ownWriter struct {
	p *printer
	w io.Writer
}

// Write implements io.Writer.
func (w ownWriter) Write(b []byte) (int, error) {
	if _, err := io.WriteString(w.w, w.p.own(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}
