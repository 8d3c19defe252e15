package files

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// readFlags are safe for a file that has just become a link or a pipe.
const readFlags = os.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK

func supported() error { return nil }

// queue is an instance of inotify. fsnotify doesn't serve: its caller can't know that it has all events so far.
type queue struct {
	fd  int
	buf [32 << 10]byte

	stop     int // an eventfd, which ends the notifier
	once     sync.Once
	notifier sync.WaitGroup
}

func newQueue() (*queue, error) {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("can't watch files: %w; raise the sysctl fs.inotify.max_user_instances", err)
	}
	stop, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("can't watch files: %w; raise the limit of open files", err)
	}
	return &queue{fd: fd, stop: stop}, nil
}

// add may be repeated. Without IN_MASK_ADD the kernel would clear the watch's mask for a moment, and drop events.
func (q *queue) add(at string) (int, error) {
	id, err := unix.InotifyAddWatch(q.fd, at, unix.IN_MASK_ADD|unix.IN_MODIFY|unix.IN_CLOSE_WRITE|unix.IN_ATTRIB|
		unix.IN_CREATE|unix.IN_DELETE|unix.IN_MOVE|unix.IN_DONT_FOLLOW|unix.IN_EXCL_UNLINK)
	switch {
	case errors.Is(err, unix.ENOSPC):
		return 0, errors.New("too many folders to watch; raise the sysctl fs.inotify.max_user_watches")
	case err != nil:
		return 0, &fs.PathError{Op: "watch", Path: at, Err: err}
	}
	return id, nil
}

func (q *queue) remove(id int) { _, _ = unix.InotifyRmWatch(q.fd, uint32(id)) } // fails if its folder is gone

// notify has a goroutine call a function whenever events arrive, until close. Only the first call counts.
func (q *queue) notify(arrived func()) {
	q.once.Do(func() { q.notifier.Go(func() { q.poll(arrived) }) })
}

// poll has a thread of its own, since Go's poller may be late while the node is busy.
func (q *queue) poll(arrived func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread() // a thread's end would kill the workers that it has started
	fds := []unix.PollFd{{Fd: int32(q.stop), Events: unix.POLLIN}, {Fd: int32(q.fd), Events: unix.POLLIN}}
	for fds[0].Revents == 0 {
		if _, err := unix.Poll(fds, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return // cuts compare in full
		}
		arrived()
	}
}

func (q *queue) close() {
	_, _ = unix.Write(q.stop, binary.NativeEndian.AppendUint64(nil, 1))
	q.notifier.Wait()
	_ = unix.Close(q.stop)
	_ = unix.Close(q.fd)
}

// read handles all events that were queued before the call.
func (q *queue) read(handle func(event)) {
	for full := true; full; {
		n, err := unix.Read(q.fd, q.buf[:])
		if err != nil {
			if !errors.Is(err, unix.EAGAIN) {
				handle(event{kind: overflowed})
			}
			return
		}
		for b := q.buf[:n]; len(b) > 0; {
			id := binary.NativeEndian.Uint32(b)
			mask := binary.NativeEndian.Uint32(b[4:])
			end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(b[12:])
			if mask != unix.IN_ATTRIB|unix.IN_ISDIR {
				handle(event{int(id), unix.ByteSliceToString(b[unix.SizeofInotifyEvent:end]), kindOf(mask)})
			}
			b = b[end:]
		}
		full = n > len(q.buf)-unix.PathMax
	}
}

func kindOf(mask uint32) eventKind {
	switch {
	case mask&(unix.IN_Q_OVERFLOW|unix.IN_UNMOUNT) != 0:
		return overflowed
	case mask&unix.IN_IGNORED != 0:
		return unwatched
	case mask&unix.IN_MODIFY != 0:
		return written
	case mask&unix.IN_CLOSE_WRITE != 0:
		return closed
	case mask&unix.IN_ATTRIB != 0:
		return touched
	case mask == unix.IN_CREATE:
		return created
	case mask == unix.IN_MOVED_FROM|unix.IN_ISDIR:
		return folderMoved
	}
	return replaced
}

// lease makes those wait who open a file for writing (fcntl(2)), or returns errOpen if somebody has. It fails otherwise
// for another user's file, and on some file systems. Go ignores the SIGIO that tells of a waiting writer.
func lease(file *os.File) error {
	_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if errors.Is(err, unix.EAGAIN) {
		return errOpen
	}
	return err
}

// endLease doesn't leave that to Close, since a child between fork and exec shares the descriptor.
func endLease(file *os.File) { _, _ = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_UNLCK) }

// awaitChange returns when a write or a truncation in progress has had its whole effect. This seek takes the same lock.
func awaitChange(file *os.File) { _, _ = file.Seek(0, unix.SEEK_DATA) }

func syncFileSystem(file *os.File) error { return unix.Syncfs(int(file.Fd())) }
