// Package addon (not public API) gives Go code the list of names that the add-ons in its subfolders read.
package addon

import _ "embed" // for NotState

// NotState is the text of notstate.txt, which lists the names of the files that are never a bot's state.
//
//go:embed notstate.txt
var NotState string
