package backup

import (
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/node/keys"
)

// StripEvents replaces the log and the snapshots of a stopped single-node cluster by one snapshot without events and
// caches: see fsm.Machine.StripEvents. It may be interrupted at any point, and repeated.
func StripEvents(dir, held string, outside datakey.Outside, log *zap.Logger) (err error) {
	r, err := openDirectory(dir, outside, log)
	if errors.Is(err, consensus.ErrNoState) || errors.Is(err, errs.ErrNotInCluster) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	r.machine.StripEvents(held)
	c, err := r.machine.Capture()
	if err != nil {
		return err
	}
	defer c.Release()
	if err := r.offline.Found(keys.Sealed(c, r.keys), r.addr, r.Survey.LastIndex+1, r.Survey.LastTerm); err != nil {
		return err
	}
	if err := r.offline.Discard(); err != nil {
		return err
	}
	return r.offline.Purge()
}
