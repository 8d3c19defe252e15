//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// goals is the table of what the ordinary bot costs, and of what its users see.
type goals struct {
	rows []goal
	// sides has what was measured of each side so far, which later rows are compared with.
	sides map[string]*figures
}

// goal is a row of that table. What a row doesn't have is "".
type goal struct {
	what, ours string
	theirs     map[library]string
	compared   string // ours with discord.js's, unless it says otherwise
	aim        string
	met        bool
}

func (g goal) cells() []string {
	cells := []string{g.what, g.ours}
	for _, l := range libraries {
		cells = append(cells, g.theirs[l])
	}
	met := ""
	if g.aim != "" {
		met = metCell(g.met)
	}
	return append(cells, g.compared, g.aim, met)
}

func metCell(isMet bool) string {
	if isMet {
		return "yes"
	}
	return "**missed**"
}

func (g *goals) add(row goal) {
	g.rows = append(g.rows, row)
	filled := slices.DeleteFunc(row.cells(), func(cell string) bool { return cell == "" })
	fmt.Fprintln(os.Stderr, " ", strings.Join(filled, " | "))
}

// ofLibraries returns a cell for each library that was measured.
func (g *goals) ofLibraries(cell func(*figures) string) map[library]string {
	cells := map[library]string{}
	for _, l := range libraries {
		if f := g.sides[string(l)]; f != nil {
			cells[l] = cell(f)
		}
	}
	return cells
}

func (g *goals) print(to io.Writer) {
	head := []string{"what", ours}
	for _, l := range libraries {
		head = append(head, string(l))
	}
	var rows [][]string
	for _, row := range g.rows {
		rows = append(rows, row.cells())
	}
	markdown(to, append(head, "compared", "goal", "met"), rows)
}
