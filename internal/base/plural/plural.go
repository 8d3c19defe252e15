// Package plural writes numbers of things.
package plural

import "strconv"

// Of writes a number of things whose plural ends with an s.
func Of(n int, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return strconv.Itoa(n) + " " + word + "s"
}
