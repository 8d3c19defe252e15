// Package suggest guesses which word a mistyped one stands for.
package suggest

import (
	"strings"

	"github.com/agnivade/levenshtein"
)

// Closest returns the known word that a mistyped one may stand for, or "".
func Closest(word string, known []string) string {
	best := ""
	least := min(max(2, len(word)/3)+1, len(word))
	for _, k := range known {
		if d := levenshtein.ComputeDistance(fold(word), fold(k)); d < least {
			best = k
			least = d
		}
	}
	return best
}

// fold normalizes case, and dashes to underscores.
func fold(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }
