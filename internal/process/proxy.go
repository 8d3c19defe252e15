package process

import (
	"crypto/rand"
	"fmt"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/worker"
)

// openProxy prepares the proxy's options. The proxy itself is created later, by startProxy, because it serves as soon
// as it exists.
func (p *Process) openProxy() error {
	p.proxyOptions = proxy.Options{
		Listener: p.proxyPort.listener, TLS: p.proxyPort.cert != nil, PublicURL: p.o.ProxyURL,
		Backend: p.node, Stories: p.node.Recorder(), Errors: p.node.ErrorRecorder(), Hide: p.node.Hide,
		Output: p.node.OutputRecorder(), CallNode: p.node.SendWorkerMessages, Logger: p.node.Logger().Named("proxy"),
		LeadsAlone: p.node.LeadsAlone, IsLinked: p.node.IsLinked, MajorityStops: p.node.MajorityStops,
	}
	if p.meter != nil {
		p.proxyOptions.Metrics = p.meter
	}
	if p.o.Worker != nil {
		ln, err := p.o.Worker.ListenOnLoopback()
		if err != nil {
			return fmt.Errorf("can't bind a loopback port for the worker: %w", err)
		}
		p.addListener("worker", ln)
		p.proxyOptions.Local = ln
		p.proxyOptions.LocalSecret = rand.Text()
	}
	p.closeProxy = p.cleanups.Add("proxy", func() error {
		if p.proxy == nil {
			return nil
		}
		if p.aborting.Load() {
			p.proxy.Abort()
			return nil
		}
		return p.proxy.Close()
	})
	return nil
}

func (p *Process) startProxy() (err error) {
	o := p.proxyOptions
	if o.Listener == nil && o.Local == nil {
		return nil
	}
	if p.proxy, err = proxy.New(o); err != nil {
		return err
	}
	p.node.SetWorkers(p.Drain)
	p.node.ServeWorkerMessages(p.proxy.Deliver)
	p.node.MeasuresWorkers(p.workerUsage, p.workerFlags)
	p.node.CountWaitingUsers(p.countWaitingUsers)
	if o.Listener != nil {
		p.node.ServesProxy(p.ProxyAddr(), p.proxy.Clients)
	}
	return nil
}

func (p *Process) workerUsage() status.CopyUsage {
	all := make(status.CopyUsage)
	for id, u := range p.proxy.WorkerUsage() {
		all[id] = api.WorkerUsage{
			UptimeS: int64(u.Age.Seconds()), Processes: u.Processes,
			MemoryBytes: u.MemoryBytes, CPUPercent: u.CPUPercent, EventsWaitFor: u.EventsWaitFor,
			RerunWaitingMS: u.RerunWaiting.Milliseconds(), ShardsTold: u.ShardsTold,
			StartMemoryBytes: u.StartMemory, Blocked: u.Blocked, AddonMisfit: u.AddonMisfit,
		}
	}
	return all
}

func (p *Process) countWaitingUsers(waiting status.Waiting) {
	for _, usage := range p.proxy.WorkerUsage() {
		for _, in := range usage.Unanswered {
			waiting.Add(in.Bot, in.Kind, in.Name, in.Age)
		}
	}
}

func (p *Process) workerFlags() (all []status.Flags) {
	for _, s := range p.proxy.WorkerSettings() {
		all = append(all, status.Flags(s))
	}
	return all
}

// openWorker makes the supervisor, which is a client of the proxy's loopback port.
func (p *Process) openWorker() (err error) {
	if p.o.Worker == nil {
		return nil
	}
	o := *p.o.Worker
	o.Nodes = []worker.Node{{Addr: p.proxyOptions.Local.Addr().String()}}
	o.Key = p.proxyOptions.LocalSecret
	o.Logger = p.node.Logger().Named("worker")
	o.Hide = p.node.HideOutput
	if hideOwn := p.o.Worker.Hide; hideOwn != nil {
		o.Hide = func(line string) string { return hideOwn(p.node.HideOutput(line)) }
	}
	if err := p.openFolder(&o); err != nil {
		return err
	}
	p.openCommandCheck(&o)
	if p.supervisor, err = worker.New(o); err != nil {
		return err
	}
	p.closeWorker = p.cleanups.Add("worker", p.supervisor.Close)
	p.openRunner(&o)
	return nil
}
