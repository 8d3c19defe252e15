// Package suggest guesses which word a mistyped one stands for.
package suggest

import "strings"

// Closest returns the known word that a mistyped one may stand for, or "".
func Closest(word string, known []string) string {
	best := ""
	least := min(max(2, len(word)/3)+1, len(word))
	for _, k := range known {
		if d := distance(fold(word), fold(k)); d < least {
			best = k
			least = d
		}
	}
	return best
}

// fold normalizes case, and dashes to underscores.
func fold(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }

// distance is the number of letters to insert, delete or replace.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			above := row[j+1]
			row[j+1] = min(above+1, row[j]+1, diagonal+cost)
			diagonal = above
		}
	}
	return row[len(b)]
}
