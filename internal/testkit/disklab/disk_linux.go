package disklab

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Ioctl requests from linux/fs.h. ext4Shutdown is from fs/ext4/ext4.h, and takes one of three
// shutdown modes.
const (
	fiFreeze     = 0xc0045877
	fiThaw       = 0xc0045878
	ext4Shutdown = 0x8004587d
	noLogFlush   = 2 // nothing more reaches the device
)

// Disk is a file system that fails on command. Its methods are for one goroutine.
type Disk struct {
	// Dir is the mount point.
	Dir string

	image   string
	ballast string         // the file or the folder that fills it
	janitor *exec.Cmd      // unmounts the file system if this process dies
	leash   io.WriteCloser // ends the janitor
}

// New creates a file system of size bytes and mounts it on dir, which it creates. The image file is
// next to dir.
func New(dir string, size int64) (d *Disk, err error) {
	d = &Disk{Dir: dir, image: dir + ".img", ballast: filepath.Join(dir, ".ballast")}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(d.image, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Truncate(max(size, least)), f.Close()); err != nil {
		return nil, err
	}
	if err := run("mkfs.ext4", "-q", "-E", "nodiscard", "-m", "0", d.image); err != nil {
		return nil, d.unavailable(err)
	}
	if err := d.mount(); err != nil {
		return nil, d.unavailable(err)
	}
	if err := d.guard(); err != nil {
		return nil, errors.Join(err, d.unmount(), os.Remove(d.image))
	}
	return d, nil
}

func (d *Disk) unavailable(err error) error {
	_ = os.Remove(d.image)
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

func run(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, strings.TrimSpace(string(out)))
	}
	return nil
}

func (d *Disk) mount() error { return run("mount", "-o", "loop", d.image, d.Dir) }

// guard starts a process that waits for this one to end, and then thaws and unmounts.
func (d *Disk) guard() (err error) {
	d.janitor = exec.Command("sh", "-c", `cat >/dev/null; fsfreeze -u "$0"; umount -l "$0"`, d.Dir)
	d.janitor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keep signals to our process group from it
	if d.leash, err = d.janitor.StdinPipe(); err != nil {
		return err
	}
	return d.janitor.Start()
}

// control sends one ioctl to the file system. The mount point can be opened even while frozen or
// shut down.
func (d *Disk) control(what string, request uint, argument int) error {
	f, err := os.Open(d.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if err := unix.IoctlSetPointerInt(int(f.Fd()), request, argument); err != nil {
		return fmt.Errorf("disklab: %s: %w", what, err)
	}
	return nil
}

// Freeze has every write wait until Thaw. A process that waits can't be killed.
func (d *Disk) Freeze() error { return d.control("freeze", fiFreeze, 0) }

// Thaw ends Freeze.
func (d *Disk) Thaw() error { return d.control("thaw", fiThaw, 0) }

// Fail has every call return EIO from now on. What had not been synced is lost,
// as if the power had gone.
func (d *Disk) Fail() error { return d.control("shut down", ext4Shutdown, noLogFlush) }

// replugLimit is how long Replug waits for processes to close their files.
const replugLimit = 10 * time.Second

// Replug remounts a failed disk, with the data that had been synced. Processes that had files open
// on it must have ended.
func (d *Disk) Replug() error {
	end := time.Now().Add(replugLimit)
	for {
		err := d.unmount()
		if err == nil {
			return d.mountAnew()
		}
		if time.Now().After(end) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// mountAnew mounts a duplicate of the image. Any mount namespace that another program has made meanwhile keeps the
// failed file system alive, and mounting the same image would return that one.
func (d *Disk) mountAnew() error {
	if err := run("cp", "--sparse=always", d.image, d.image+".new"); err != nil {
		return err
	}
	if err := os.Rename(d.image+".new", d.image); err != nil {
		return err
	}
	return d.mount()
}

func (d *Disk) unmount() error {
	if err := unix.Unmount(d.Dir, 0); err != nil {
		return fmt.Errorf("disklab: unmount: %w", err)
	}
	return nil
}

// Fill uses up all free space.
func (d *Disk) Fill() error {
	f, err := os.OpenFile(d.ballast, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	var at int64
	for block := int64(64 << 20); block >= 512; {
		switch err := unix.Fallocate(int(f.Fd()), 0, at, block); {
		case err == nil:
			at += block
		case errors.Is(err, unix.ENOSPC):
			block /= 2
		case !errors.Is(err, unix.EINTR):
			return fmt.Errorf("disklab: fill: %w", err)
		}
	}
	return nil
}

// UseUpInodes creates empty files until there is no inode for another.
func (d *Disk) UseUpInodes() error {
	if err := os.Mkdir(d.ballast, 0o700); err != nil {
		return err
	}
	for n := 0; ; n++ {
		err := unix.Mknod(filepath.Join(d.ballast, strconv.Itoa(n)), unix.S_IFREG|0o600, 0)
		if errors.Is(err, unix.ENOSPC) {
			return nil
		}
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("disklab: use up the inodes: %w", err)
		}
	}
}

// Free ends Fill or UseUpInodes.
func (d *Disk) Free() error { return os.RemoveAll(d.ballast) }

// Close unmounts the file system and removes its image. Open files stay readable.
func (d *Disk) Close() error {
	_ = d.Thaw() // if it is frozen
	err := unix.Unmount(d.Dir, unix.MNT_DETACH)
	_ = d.leash.Close()
	_ = d.janitor.Wait() // it has nothing left to unmount, and exits with an error
	return errors.Join(err, os.Remove(d.image), os.Remove(d.Dir))
}
