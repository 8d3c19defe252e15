//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// ours is the column of what is measured of botnode.
const ours = "botnode"

// row is one line of the result: what was measured of whom.
type row struct {
	what, aim string
	headline  bool // it stands in the first table even if no peer has the like
	of        map[string]string
}

// table collects figures and prints them at the end.
type table struct {
	rows []*row
	who  []string // the columns, botnode's first
}

// column is where the figures of one program go.
type column struct {
	t        *table
	who, how string
	aside    bool
}

// of returns the column of a program. If the program is measured in several ways, each way has its own row, and how is
// added to that row's name.
func (t *table) of(who, how string) column { return column{t: t, who: who, how: how} }

// add notes a figure of botnode alone.
func (t *table) add(what, aim, format string, args ...any) {
	column{t: t, who: ours, aside: true}.add(what, aim, format, args...)
}

func (c column) add(what, aim, format string, args ...any) {
	t := c.t
	what += c.how
	i := slices.IndexFunc(t.rows, func(r *row) bool { return r.what == what && r.of[c.who] == "" })
	if i < 0 {
		i = len(t.rows)
		t.rows = append(t.rows, &row{what: what, of: map[string]string{}})
	}
	if r := t.rows[i]; aim != "" {
		r.aim = aim
		r.headline = !c.aside
	}
	t.rows[i].of[c.who] = fmt.Sprintf(format, args...)
	if !slices.Contains(t.who, c.who) {
		t.who = append(t.who, c.who)
	}
	fmt.Fprintf(os.Stderr, "  %s, %s: %s\n", what, c.who, t.rows[i].of[c.who])
}

// print writes what was measured of several programs as one table, and the rest as another.
func (t *table) print(to io.Writer) {
	var compared, alone []*row
	for _, r := range t.rows {
		if r.headline || len(r.of) > 1 || r.of[ours] == "" {
			compared = append(compared, r)
		} else {
			alone = append(alone, r)
		}
	}
	who := slices.Insert(slices.DeleteFunc(slices.Clone(t.who), func(who string) bool { return who == ours }), 0, ours)
	lines(to, "three nodes of botnode, or one process of another library", who, compared)
	lines(to, "botnode", []string{ours}, alone)
}

func lines(to io.Writer, title string, who []string, rows []*row) {
	var all [][]string
	for _, r := range rows {
		cells := []string{r.what}
		for _, name := range who {
			cells = append(cells, r.of[name])
		}
		all = append(all, append(cells, r.aim))
	}
	markdown(to, slices.Concat([]string{title}, who, []string{"aim"}), all)
}

// markdown writes a table, unless it has no rows.
func markdown(to io.Writer, head []string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	line := func(cells []string) string {
		return strings.ReplaceAll("| "+strings.Join(cells, " | ")+" |", "  ", " ")
	}
	text := []string{line(head), strings.Repeat("|---", len(head)) + "|"}
	for _, cells := range rows {
		text = append(text, line(cells))
	}
	_, _ = fmt.Fprintf(to, "%s\n\n", strings.Join(text, "\n"))
}
