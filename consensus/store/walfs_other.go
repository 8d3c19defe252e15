//go:build !windows && !linux

package store

import (
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

func walFS() types.VFS { return fs.New() }
