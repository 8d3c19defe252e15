package pack

import (
	"fmt"
	"regexp"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// maxPointer is the greatest size of a pointer of Git LFS, in bytes.
const maxPointer = 1024

// lfsPointer matches the text that a checkout without Git LFS has in place of a large file.
var lfsPointer = regexp.MustCompile(
	`^version https://git-lfs\.github\.com/spec/v1\r?\n(ext-.*\n)*oid sha256:[0-9a-f]{64}\r?\nsize \d+\s*$`)

// checkPointers refuses a release in which the bot would find such a text.
func (r *Packed) checkPointers() error {
	var pointers []string
	for f := range r.Set.All() {
		if f.Kind != fileset.Folder && f.Size() <= maxPointer && lfsPointer.Match(bytesOf(f)) {
			pointers = append(pointers, f.Path)
		}
	}
	if len(pointers) == 0 {
		return nil
	}
	what := pointers[0] + " is a pointer of Git LFS, and not the file itself"
	if len(pointers) > 1 {
		what = fmt.Sprintf("%s and %d more are pointers of Git LFS, and not the files themselves",
			pointers[0], len(pointers)-1)
	}
	return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, what),
		"install Git LFS, and run `git lfs install` and `git lfs pull`; GitHub's actions/checkout needs `lfs: true`. "+
			"If the bot doesn't need such a file, delete it from this folder")
}
