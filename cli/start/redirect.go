package start

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/transport"
)

// redirectFile marks a data directory whose cluster has stood down: it has found that another cluster already runs the
// same bot, and has stopped in favour of that cluster. The next start joins the other cluster, even if the node's flags
// say to bootstrap.
const redirectFile = "elsewhere.json"

// redirect is the content of redirectFile.
type redirect struct {
	Cluster string `json:"cluster"`
	Addr    string `json:"addr"`            // address of one of that cluster's nodes
	Aside   string `json:"aside,omitempty"` // folder to move the node's state to; "" once it is moved
}

// errStoodDown ends a node that has to start again, to join the cluster that it belongs to.
var errStoodDown = errors.New("another cluster already runs this bot: restart this node to join that cluster")

// stopAndRedirect ends a node whose cluster has stood down. The node's state is moved aside, not deleted.
func (r *running) stopAndRedirect(dir string) error {
	to := r.process.Node().Elsewhere()
	e := redirect{Cluster: to.Cluster, Addr: to.Addr, Aside: node.StoodDownPrefix + r.process.Node().ClusterID()}
	if err := e.write(dir); err != nil { // first, so that it survives a crash
		return err
	}
	if err := r.shutdown(nil, r.process.Stop); err != nil {
		return err
	}
	if err := e.archiveState(dir); err != nil {
		return err
	}
	return fmt.Errorf("%w (cluster %s, %s)", errStoodDown, e.Cluster, e.Addr)
}

// archiveState moves the old state out of the data directory, so that the node can join the other cluster. After a
// crash midway, the next start calls archiveState again.
func (e *redirect) archiveState(dir string) error {
	if err := e.write(dir); err != nil {
		return err
	}
	if e.Aside != "" {
		if err := setAside(dir, filepath.Join(dir, e.Aside)); err != nil {
			return err
		}
	}
	e.Aside = ""
	return e.write(dir)
}

func (e *redirect) write(dir string) error {
	b, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return durable.WriteFile(dir, redirectFile, b)
}

// setAside moves a node's state into a folder.
func setAside(dir, to string) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, name := range StateFiles {
		if name == redirectFile {
			continue
		}
		err := os.Rename(filepath.Join(dir, name), filepath.Join(to, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return durable.Sync(dir)
}

// followRedirect makes the node join the cluster that redirectFile names, if that file exists.
func followRedirect(o *node.Options, log *zap.Logger) error {
	b, err := os.ReadFile(filepath.Join(o.DataDir, redirectFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	var e redirect
	if err == nil {
		err = json.Unmarshal(b, &e)
	}
	if err == nil && e.Aside != "" {
		err = e.archiveState(o.DataDir)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(o.DataDir, redirectFile), err)
	}
	if o.Bootstrap {
		log.Info("--bootstrap has no effect: this node will join an existing cluster",
			zap.String("cluster", e.Cluster), zap.String("addr", e.Addr))
	}
	o.Bootstrap = false
	o.BootstrapExpect = 0
	if !slices.Contains(o.Join, e.Addr) {
		o.Join = append([]string{e.Addr}, o.Join...)
	}
	return nil
}

// foundingPause is how long a node waits before it founds a new cluster, in case an existing cluster counts the node as
// a member and contacts it. Nodes dial a missing member every 250 ms, and the network may add as much delay.
func foundingPause(addr string) time.Duration {
	if host, _, err := net.SplitHostPort(addr); err == nil && transport.IsLoopback(host) {
		return time.Second
	}
	return 2 * time.Second
}
