package ssh

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"

	"github.com/botnode/botnode/internal/operator/errs"
)

// This file tells what a login prints, such as a line of a .bashrc, from what the script prints.

const (
	// beginMark is printed on both streams when the login is over.
	beginMark = "botnode-script-begins\n"
	// markBeginning is a script that prints beginMark, and runs its arguments.
	markBeginning = `echo botnode-script-begins; echo botnode-script-begins >&2; exec "$@"`
)

// afterMark passes on what follows beginMark.
type afterMark struct {
	to     io.Writer
	before tail
	begun  bool
}

// Write implements io.Writer.
func (a *afterMark) Write(p []byte) (int, error) {
	if a.begun {
		return a.to.Write(p)
	}
	var rest []byte
	a.before.text, rest, a.begun = bytes.Cut(append(a.before.text, p...), []byte(beginMark))
	a.before.cut()
	if len(rest) == 0 {
		return len(p), nil
	}
	_, err := a.to.Write(rest)
	return len(p), err
}

// otherUser matches the words with which a cloud's image turns away root.
var otherUser = regexp.MustCompile(`login as the user "(\w[\w.-]*)"`)

// turnedAway returns the error for a login that has ended without running the script.
func turnedAway(h Host, code int, stdout, stderr string) error {
	said := cmp.Or(lastLines(stderr+"\n"+stdout), fmt.Sprint("exit code ", code))
	err := fmt.Errorf("%s: the login runs no commands: %s", h, said)
	if m := otherUser.FindStringSubmatch(said); m != nil {
		h.User = m[1]
		return errs.WithHint(err, "name the host as "+h.String())
	}
	return errs.WithHint(err, "log in as a user who has a shell, with a key that has no `command=` in authorized_keys")
}
