package input

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// revisionLine matches the comment with which `config show` begins, also after a person has edited it. A comment that
// wasn't recognized would turn the check off in silence.
var revisionLine = regexp.MustCompile(`(?i)^\s*#\s*revision:?\s*(\d+)\b`)

// revisionsOf returns the revisions in a file's comments, by bot. Each bot counts its own revisions, so a comment
// belongs to the next bot's section.
func revisionsOf(text []byte, bots map[string]entry) map[string]string {
	botAtLine := make(map[int]string)
	for name, section := range bots {
		botAtLine[section.line] = name
	}
	revisions := make(map[string]string)
	revision := ""
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if match := revisionLine.FindSubmatch(line); match != nil {
			revision = string(match[1])
		}
		if name, beginsSection := botAtLine[number]; beginsSection && revision != "" {
			revisions[name] = revision
			revision = ""
		}
	}
	return revisions
}

// CheckRevision refuses a file that was written from another revision, since its values would undo the changes since.
func (f *File) CheckRevision(now api.BotConfig) error {
	revision, isNamed := f.revisions[now.Bot]
	if !isNamed || revision == strconv.FormatUint(now.Revision, 10) {
		return nil
	}
	return errs.WithHint(
		fmt.Errorf("%w: %s was written from revision %s, but the configuration of bot %s is at revision %d, "+
			"so the file could undo a change", errs.ErrConflict, f.Path, revision, now.Bot, now.Revision),
		fmt.Sprintf("edit a new file from `botnode config show --out FILE`; or, if you want all of these changes, "+
			"write `# revision %d` in place of `# revision %s`", now.Revision, revision))
}
