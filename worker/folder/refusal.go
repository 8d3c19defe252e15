package folder

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
)

// refusal says why the release next must not follow the release current, which is installed in dir. It returns "" if
// the bot would miss nothing that it has written on this node.
func (f *Folder) refusal(dir string, current, next *fsm.Release) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.mover.Adopt(f.installer.Served()) // the bot's next start meets the error too, and reports it
	replaced := f.mover.Conflicts(dir, current.Set, next.Set)
	if len(replaced) == 0 {
		return ""
	}
	return "the bot has changed " + someOf(replaced) + ", which this release would replace. " +
		"To keep the bot's version, run `botnode files add PATH`, and deploy again. To take the release's version, " +
		"deploy with --leave-files: the bot's is then moved to botnode-aside"
}

// someOf lists the first few files. It keeps the list short, so that the advice after it still fits into a report.
func someOf(files []string) string {
	text := fmt.Sprintf("%.100q", files[0])
	for i, name := range files[1:] {
		longer := fmt.Sprintf("%s, %q", text, name)
		if len(longer) > fsm.MaxKey/5 {
			return fmt.Sprintf("%s and %d more", text, len(files)-1-i)
		}
		text = longer
	}
	return text
}
