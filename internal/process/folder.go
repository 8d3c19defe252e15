package process

import (
	"context"
	"sync"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/folder"
)

// openFolder gives the worker's folder its owner, which takes part in the start and the end of each worker process.
func (p *Process) openFolder(o *worker.Options) (err error) {
	p.folder, err = folder.New(folder.Options{
		Cluster: p.node, Files: p.o.Files, PrivatePaths: p.o.PrivatePaths,
		DataDir: p.o.Node.DataDir, BackupDir: p.o.Node.Backup.Dir, Survey: p.o.Survey,
		MajorityStops: p.node.MajorityStops,
	}, o)
	if err != nil {
		return err
	}
	p.cleanups.Add("folder", p.folder.Close)
	p.proxyOptions.CommitFiles = p.folder.Commit
	p.proxyOptions.NoteWritten = p.folder.NoteWritten
	p.workerLoops = append(p.workerLoops, p.folder.Run)
	return nil
}

func (p *Process) startWorkerLoops() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range p.workerLoops {
		running.Go(func() { run(ctx) })
	}
	p.cleanups.Add("worker's loops", func() error {
		cancel()
		running.Wait()
		return nil
	})
}
