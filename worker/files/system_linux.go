package files

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// readFlags open a file safely even if it has just been replaced by a link or a pipe: the open neither follows the link
// nor waits for the pipe's writer.
const readFlags = os.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK

func supported() error { return nil }

// queue is an instance of inotify: the kernel's queue of events about watched files. The package fsnotify can't be used
// in its place, because its caller can't know that it has received all events so far.
type queue struct {
	fd  int
	buf [32 << 10]byte

	stop     int // an eventfd; a write to it ends the notifier's goroutine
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

// add watches a file or a folder, and returns the watch's id. It may be called again for the same location. Without
// IN_MASK_ADD the kernel would then clear the watch's mask for a moment, and drop events.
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

// remove ends a watch. That fails harmlessly if the watched folder is gone.
func (q *queue) remove(id int) { _, _ = unix.InotifyRmWatch(q.fd, uint32(id)) }

// notify starts a goroutine that calls arrived whenever events arrive, until close. Only the first call has an effect.
func (q *queue) notify(arrived func()) {
	q.once.Do(func() { q.notifier.Go(func() { q.poll(arrived) }) })
}

// poll waits for events on a thread of its own, since Go's poller may be late while the node is busy.
func (q *queue) poll(arrived func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread() // if the thread ended, Linux would kill the workers that it has started
	fds := []unix.PollFd{{Fd: int32(q.stop), Events: unix.POLLIN}, {Fd: int32(q.fd), Events: unix.POLLIN}}
	for fds[0].Revents == 0 {
		if _, err := unix.Poll(fds, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return // without notifications, cuts compare whole databases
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

// read calls handle for all events that were queued before the call. It never blocks.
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
			if mask != unix.IN_ATTRIB|unix.IN_ISDIR { // a folder's mode and times aren't replicated
				handle(event{int(id), unix.ByteSliceToString(b[unix.SizeofInotifyEvent:end]), kindOf(mask)})
			}
			b = b[end:]
		}
		full = n > len(q.buf)-unix.PathMax // the next event may not have fitted into the buffer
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

// lease takes a read lease on a file (fcntl(2)): until endLease, any process that opens the file for writing has to
// wait. It returns errOpen if a process has the file open for writing already. It fails with another error for another
// user's file, and on some file systems. The kernel sends SIGIO when a writer waits, which Go ignores.
func lease(file *os.File) error {
	_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if errors.Is(err, unix.EAGAIN) {
		return errOpen
	}
	return err
}

// endLease ends a lease explicitly. Closing the file might not end it, since a child process between fork and exec
// shares the descriptor.
func endLease(file *os.File) { _, _ = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_UNLCK) }

// awaitChange returns when a write or a truncation that is in progress has had its whole effect. It makes a seek that
// takes the same lock in the kernel as those calls.
func awaitChange(file *os.File) { _, _ = file.Seek(0, unix.SEEK_DATA) }

func syncFileSystem(file *os.File) error { return unix.Syncfs(int(file.Fd())) }

// isReadOnly reports whether this process is kept from creating files in a folder.
func isReadOnly(dir string) bool {
	err := unix.Access(dir, unix.W_OK)
	return errors.Is(err, unix.EROFS) || errors.Is(err, os.ErrPermission)
}

func stampOf(info fs.FileInfo) stamp {
	s := info.Sys().(*syscall.Stat_t)
	return stamp{device: uint64(s.Dev), inode: s.Ino, size: s.Size, ctime: s.Ctim.Nano()}
}

// isOnSameMount reports whether a location exists, and is on the same mount as a folder.
func isOnSameMount(dir, at string) bool {
	var outer, inner unix.Statx_t
	err := errors.Join(unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_MNT_ID, &outer),
		unix.Statx(unix.AT_FDCWD, at, 0, unix.STATX_MNT_ID, &inner))
	return err == nil && outer.Mnt_id == inner.Mnt_id
}
