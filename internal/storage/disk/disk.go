// Package disk reports the space on a folder's disk, and creates temporary files that remove
// themselves.
package disk

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// Space is a disk's space in bytes: what this process may still write, and the total.
type Space struct {
	Free  uint64 `json:"free"`
	Total uint64 `json:"total"`
	// Inodes is how many files the disk can have, and FreeInodes how many more. Both are 0 if there is no limit.
	Inodes     uint64 `json:"inodes,omitempty"`
	FreeInodes uint64 `json:"free_inodes,omitempty"`
	IsReadOnly bool   `json:"-"`
}

// LacksInodes reports whether no file can be created, whatever room is left.
func (s Space) LacksInodes() bool { return s.Inodes > 0 && s.FreeInodes == 0 }

// fewInodes is the number of free inodes below which an operator should act. For a small disk it is a tenth of all.
const fewInodes = 10_000

// IsLowOnInodes reports whether the disk is about to lack inodes, or does.
func (s Space) IsLowOnInodes() bool {
	return s.LacksInodes() || s.FreeInodes < min(fewInodes, s.Inodes/10)
}

// A disk counts as full while some room is left, so that there is time to act before a write is cut off. That room is
// fullBelow, or on a small disk the share 1/fullBelowShare.
const (
	fullBelow      = 32 << 20
	fullBelowShare = 50
)

// IsFull reports whether writes to the disk fail for lack of room, or are about to. A read-only disk never has room,
// and isn't meant to be written.
func (s Space) IsFull() bool {
	lacksRoom := s.Free < min(fullBelow, s.Total/fullBelowShare)
	return !s.IsReadOnly && (lacksRoom || s.LacksInodes())
}

// NameInodes adds the cause to the error of a write in dir, if that disk has no inodes left. The system then only says
// that there is no space, while the disk may well have plenty.
func NameInodes(dir string, err error) error {
	if s, _ := SpaceOf(dir); !errors.Is(err, syscall.ENOSPC) || !s.LacksInodes() {
		return err
	}
	return fmt.Errorf("%w; the disk has no inodes left (see `df -i`): delete files on it, but none in %s", err, dir)
}

// Scratch is a file that is gone once it is closed.
type Scratch struct {
	*os.File
	listed bool // still in its directory: Windows can't remove an open file
}

// NewScratch creates a file named by pattern in dir, or in the system's temporary folder if dir is
// "" (see os.CreateTemp). Where the system allows, the file also disappears when the process ends.
func NewScratch(dir, pattern string) (*Scratch, error) {
	f, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	return &Scratch{File: f, listed: os.Remove(f.Name()) != nil}, nil
}

// Close implements io.Closer.
func (s *Scratch) Close() error {
	err := s.File.Close()
	if s.listed {
		err = errors.Join(err, os.Remove(s.Name()))
		s.listed = false
	}
	return err
}
