package setup

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/versions"
)

// This file gives a backup the later files that its cluster has copied to S3.

// addLaterFiles reads the newest files in the bucket, if they are newer than the backup's. If a patch can never be
// read, it notes that, and takes the files before it.
func (r *run) addLaterFiles(ctx context.Context, f *facts, b *backup) error {
	url := f.settings()[s3Variable]
	if url == "" || r.inGo {
		return nil
	}
	bucket, err := bucketOf(f.settings())
	if err != nil {
		return err
	}
	all, err := bucket.Patches(ctx, b.Cluster)
	if err != nil {
		return fmt.Errorf("can't list %s: %w", url, err)
	}
	chain := offsite.Chain(all, deployedBot(b.state).Name)
	if len(chain) == 0 || chain[len(chain)-1].To <= b.Index {
		return nil
	}
	var v versions.Version
	for _, patch := range chain {
		next, err := r.applyPatch(ctx, bucket, patch, v, b.Encryption != backupfile.None)
		if isLasting(err) {
			f.remains.unusable = append(f.remains.unusable,
				fmt.Sprintf("%s in %s, which has later files, can't be used: %v", patch.Name(), url, err))
			break
		}
		if err != nil {
			return fmt.Errorf("%s in %s: %w", patch.Name(), url, err)
		}
		v = next
	}
	if v.Index <= b.Index {
		return nil
	}
	b.later = &v
	return b.takeLaterFiles(&b.files)
}

// applyPatch returns the version that a patch makes of v.
func (r *run) applyPatch(
	ctx context.Context, bucket *offsite.Bucket, patch offsite.Patch, v versions.Version, mustBeEncrypted bool,
) (versions.Version, error) {
	file, err := disk.NewScratch("", "botnode-patch-*")
	if err != nil {
		return v, err
	}
	defer func() { _ = file.Close() }() // it is a temporary file
	if err := bucket.Download(ctx, patch.Name(), file); err != nil {
		return v, err
	}
	switch header, err := backupfile.Verify(file); {
	case err != nil:
		return v, err
	case mustBeEncrypted && header.Encryption == backupfile.None:
		return v, fmt.Errorf("%w: it isn't encrypted, so it may be anybody's", versions.ErrDamaged)
	case header.Cluster != patch.Cluster || header.Index != patch.To:
		return v, fmt.Errorf("%w: its header doesn't match its name", versions.ErrDamaged)
	}
	plain, err := r.Decrypt(file, r.backupKeyFile())
	if err != nil {
		return v, err
	}
	defer func() { _ = plain.Close() }() // it is a temporary file
	if _, err := plain.Seek(0, io.SeekStart); err != nil {
		return v, err
	}
	stream, err := backupfile.NewReader(plain, nil)
	if err != nil {
		return v, err
	}
	next, err := versions.Read(stream, v, nil)
	if errors.Is(err, io.ErrUnexpectedEOF) || err == nil && next.Bot != patch.Bot {
		err = versions.ErrDamaged
	}
	return next, err
}

// takeLaterFiles replaces files of the backup by b.later.
func (b *backup) takeLaterFiles(files *fsm.Files) error {
	v := b.later
	err := replaceFiles(files, v.Set, fileset.Roots(v.Paths, fileset.Uncovered(v.Paths, v.Set.Paths())))
	files.Claim = v.Claim
	files.Node = v.Node
	files.Unreplicated = v.Unreplicated
	return err
}
