package alert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

const (
	// maxContent leaves room for a last line in Discord's 2,000 characters.
	maxContent = 1900
	// maxLiteral bounds the bytes of a name or a text.
	maxLiteral = 300
)

// literal returns a text as inline code, in which Discord formats and links nothing.
func literal(text string) string {
	return "`" + strings.Map(func(r rune) rune {
		switch {
		case r == '`':
			return '\''
		case !unicode.IsPrint(r):
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text[:min(len(text), maxLiteral)], "")) + "`"
}

func clusterName(st *api.Status) string {
	return literal(cmp.Or(st.ClusterName, fmt.Sprintf("%.8s", st.ClusterID)))
}

// symptoms returns the codes of the cluster's problems, and the nodes that are down. It leaves the problems' messages
// out, since they may quote an error.
func symptoms(st *api.Status) (codes []string) {
	for _, p := range st.Problems {
		codes = append(codes, p.Code)
	}
	for _, n := range st.Nodes {
		if !n.Alive { // named one by one, so that a second node's death causes another alert
			codes = append(codes, n.ID+" is down")
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

func healthMessage(st *api.Status) string {
	if st.Health == "ok" {
		return fmt.Sprintf("Cluster %s is **ok** again.", clusterName(st))
	}
	return fmt.Sprintf("Cluster %s is **%s**, as node %s sees it: %s\n`botnode status` says what to do.",
		clusterName(st), st.Health, literal(st.ID), literal(strings.Join(symptoms(st), ", ")))
}

// failingCodeMessage names the release before, if there is one. The owner may read it after somebody has gone back.
func failingCodeMessage(st *api.Status, bot string, t *fsm.Trial, before uint64) string {
	rollback := "botnode rollback"
	if before != 0 {
		rollback = fmt.Sprint(rollback, " ", before)
	}
	return fmt.Sprintf("Bot %s of cluster %s **fails for its users** since %s: %s\n"+
		"`botnode errors %s` has the details, and `%s` goes back.",
		literal(bot), clusterName(st), literal(t.Code()), literal(t.Failure.Evidence), t.Failure.ID, rollback)
}

func errorsMessage(st *api.Status, bot string, groups fsm.ErrorList, withText bool) string {
	var out strings.Builder
	fmt.Fprintf(&out, "Bot %s of cluster %s has **%s**:\n",
		literal(bot), clusterName(st), plural.Of(len(groups), "new error"))
	for i, g := range groups {
		line := errorLine(g, withText)
		if out.Len()+len(line) > maxContent {
			fmt.Fprintf(&out, "- and %d more\n", len(groups)-i)
			break
		}
		out.WriteString(line)
	}
	return out.String() + "`botnode errors ID` has the details."
}

func errorLine(g *fsm.ErrorGroup, withText bool) string {
	line := "- " + g.ID + ": " + literal(g.Title)
	if g.Kind == api.ErrorCaught {
		line += ", caught"
	}
	if g.Handler != "" {
		line += " in " + literal(g.Handler)
	}
	if g.Place != "" {
		line += " at " + literal(g.Place)
	}
	if g.Release != 0 {
		line += fmt.Sprintf(", since release %d", g.Release)
	}
	line += ", " + plural.Of(int(g.Count), "time")
	if withText && g.Text != "" {
		line += ": " + literal(g.Text)
	}
	return line + "\n"
}
