package setup

import (
	"context"
	"fmt"
	"io"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// restore gives the new cluster the backup's state, with the files that the plan has chosen.
func (r *run) restore(ctx context.Context, s step) error {
	if err := r.awaitAll(ctx, s.via); err != nil {
		return err
	}
	client := r.client(s.via)
	from := r.found.backup
	origin, err := client.FindOrigin(ctx, api.Origin{Cluster: from.Cluster, Addrs: from.Addrs, TLS: from.TLS})
	if err != nil {
		return err
	}
	if origin.Addr != "" {
		err := fmt.Errorf("%w: the backup's cluster still runs at %s, and both would answer each command",
			errs.ErrRefused, origin.Addr)
		return errs.WithHint(err, "on its machines, run `systemctl disable --now botnode`, "+
			"or for a second bot the same with botnode-2, and so on")
	}
	file, err := r.backupToSend(ctx, s.files)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it is a temporary file
	if err := r.checkNeverServed(ctx, client); err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err = client.RestoreSnapshot(ctx, io.NopCloser(file), size, api.RestoreOptions{})
	return err
}

// backupToSend returns the backup in clear, with the files of a host unless that is nil.
func (r *run) backupToSend(ctx context.Context, from *hostRemains) (io.ReadSeekCloser, error) {
	b := r.backup
	switch {
	case from == nil && b.files.Unreplicated != "": // the cluster would wait for the folder with the newest files
		return b.withFiles(fileset.Set{}, nil)
	case from == nil || from.keepsClaim(b):
		if b.later != nil {
			return b.rewrite(func(*fsm.Files) error { return nil })
		}
		return b.clear, nil
	}
	set, paths, err := from.fetchFiles(ctx)
	if err != nil {
		return nil, err
	}
	return b.withFiles(set, paths)
}
