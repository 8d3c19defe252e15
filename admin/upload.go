package admin

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
	"github.com/botnode/botnode/trust"
)

// An upload is proposed to the cluster in parts. A part whose outcome is unknown is proposed up to partTries times,
// partPause apart. After that the request fails, so that the client can try another node.
const (
	partTries = 3
	partPause = 100 * time.Millisecond
)

// uploader stores uploaded archives, of a release or of a worker's files, in the replicated state. It handles one
// archive at a time, which bounds the node's memory.
type uploader struct {
	self fsm.NodeRef
	turn chan struct{}
}

func newUploader(self fsm.NodeRef) uploader { return uploader{self, make(chan struct{}, 1)} }

// upload describes what to do with the archive in a request's body.
type upload struct {
	cmd      fsm.WriteFiles
	maxBytes int64
	// admit is called before the body is read. It may refuse the upload, or fill in more fields of the command. If the
	// bot already has an upload with the same id, admit returns that upload's number, and otherwise 0.
	admit func(*fsm.Bot, *fsm.WriteFiles) (uint64, error)
	// complete, if set, adds files to those of the archive.
	complete func(fileset.Set) (fileset.Set, error)
	check    func(fileset.Set) error
}

// store reads the request's archive, checks it, and commits it. It returns the number of the new release, or of the
// put.
func (u uploader) store(q *request, up upload) (number uint64, err error) {
	cmd := &up.cmd
	cmd.Sender = u.self
	if cmd.ID, err = q.number("id"); err != nil {
		return 0, err
	}
	cmd.ID = cmp.Or(cmd.ID, rand.Uint64()|1)
	q.clearDeadlines()
	defer q.extendDeadline()
	select {
	case u.turn <- struct{}{}:
		defer func() { <-u.turn }()
	case <-q.shutdown.Done():
		return 0, fmt.Errorf("%w: this node is stopping", errs.ErrNotReady)
	}
	var base fileset.Set
	cmd.Bot, err = q.viewCommitted(func(b *fsm.Bot) (err error) {
		base, cmd.Rev = b.Base(cmd.To)
		number, err = up.admit(b, cmd)
		return err
	})
	if err != nil {
		return 0, err
	}
	if number != 0 {
		// The request is a repeat. Its body is read all the same, because a client that is still sending might miss the
		// answer.
		_, _ = io.CopyN(io.Discard, pacedBody{q}, 2*up.maxBytes)
		return number, nil
	}
	set, err := q.archive(base, up.maxBytes)
	if err == nil && up.complete != nil {
		set, err = up.complete(set)
	}
	if err == nil {
		err = up.check(set)
	}
	if err != nil {
		return 0, err
	}
	return q.writeFiles(cmd, base, set)
}

// archive reads the archive in the request's body. Contents that the archive leaves out are taken from base.
func (q *request) archive(base fileset.Set, maxBytes int64) (fileset.Set, error) {
	set, err := filetar.Read(pacedBody{q}, base, maxBytes)
	switch {
	case errors.Is(err, filetar.ErrUnknownSum):
		return set, errs.WithHint(fmt.Errorf("%w: %w", errs.ErrConflict, err), "another deploy came first; try again")
	case errors.Is(err, os.ErrDeadlineExceeded):
		return set, fmt.Errorf("%w: the upload has stalled for %s", errs.ErrNotReady, streamTimeout)
	case err != nil:
		return set, fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	case set.Len() == 0:
		return set, fmt.Errorf("%w: the archive has no files", errs.ErrBadRequest)
	}
	return set, nil
}

// writeFiles commits set in parts, and returns the upload's number. It goes on even if the client disconnects, because
// half an upload would stay in every node's memory.
func (q *request) writeFiles(cmd *fsm.WriteFiles, base, set fileset.Set) (uint64, error) {
	for write := range cmd.Commands(base, set) {
		res, err := q.state.Command(q.shutdown, write)
		for try := 1; try < partTries && errors.Is(err, errs.ErrUnknownOutcome); try++ {
			if pause.For(q.shutdown, partPause) != nil {
				break
			}
			again, failed := q.state.Command(q.shutdown, write)
			if !errors.Is(failed, errs.ErrNoQuorum) { // after ErrNoQuorum, the first outcome is still unknown
				res = again
				err = failed
			}
		}
		if err != nil || res.Version != 0 { // an earlier request may have finished the upload
			return res.Version, err
		}
	}
	return 0, fmt.Errorf("%w: another upload has used this id; choose a new one", errs.ErrConflict)
}

// viewCommitted catches up with everything that is committed, and then calls viewFiles.
func (q *request) viewCommitted(f func(*fsm.Bot) error) (bot string, err error) {
	if !q.state.Member() {
		return "", errs.ErrNotInCluster
	}
	if err := q.state.Sync(q.Context()); err != nil {
		return "", err
	}
	return q.viewFiles(f)
}

// viewRecent is like viewCommitted, but without a quorum it shows what this node has. The loss of the quorum is when an
// operator may need the files most.
func (q *request) viewRecent(f func(*fsm.Bot) error) (bot string, err error) {
	q.syncBriefly()
	return q.viewFiles(f)
}

// viewFiles calls f with the request's bot.
func (q *request) viewFiles(f func(*fsm.Bot) error) (bot string, err error) {
	if bot, err = q.bot(); err != nil {
		return "", err
	}
	gone := q.viewBot(bot, func(b *fsm.Bot) { err = f(b) })
	return bot, cmp.Or(gone, err)
}

// sender returns the name of the request's admin token, or "".
func (q *request) sender() string {
	token, _ := trust.ParseAdminToken(tokenOf(q.Request))
	return token.Name
}
