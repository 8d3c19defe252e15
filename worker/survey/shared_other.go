//go:build !linux

package survey

import "os"

// hasOtherNode can't tell here. Nodes on such a system are as a rule a trial in one folder.
func hasOtherNode(*os.File) bool { return true }
