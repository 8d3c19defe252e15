package node_test

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/trust"
)

// steps is a context that ends after a recovery has looked at it so many times.
type steps struct {
	context.Context
	left int
}

func (s *steps) Err() error {
	if s.left--; s.left < 0 {
		return context.Canceled
	}
	return nil
}

// TestRecoveryIsCutOffAnywhere ends a recovery after each of its steps: no node
// starts on what is left, and the next run completes it, once.
func TestRecoveryIsCutOffAnywhere(t *testing.T) {
	for name, tls := range map[string]bool{"in clear": false, "under TLS": true} {
		simtest.Sub(t, name, func(t *testing.T) { cutOffAnywhere(t, tls) })
	}
}

func cutOffAnywhere(t *testing.T, tls bool) {
	dir := simtest.Dir(t)
	l, ctx := tuned(t, dir, func(_ string, o *node.Options) { o.ClusterTLS = tls }, "joe", "mike", "robert")
	must(t, l.PutKV(ctx, "a", []byte("1")))
	agree(t, ctx, l)
	must(t, l.Close())
	read := func(at string) (*backup.Recovery, error) { return backup.OpenRecovery(at, nil, zap.NewNop()) }
	for cut, more := 0, true; more; cut++ {
		at := filepath.Join(simtest.Dir(t), "joe")
		must(t, os.CopyFS(at, os.DirFS(filepath.Join(dir, "joe"))))
		r, err := read(at)
		must(t, err)
		if r.Generation != 1 || r.Counts.Keys != 1 || len(r.Survey.Servers) != 3 {
			t.Fatalf("%+v", r)
		}
		last := r.Survey.LastIndex
		_, err = r.Run(&steps{Context: ctx, left: cut}, false)
		if more = errors.Is(err, context.Canceled); !more {
			must(t, err)
		}
		must(t, r.Close())

		what := fmt.Sprintf("cut off after %d steps", cut)
		if cut > 0 && more {
			o := node.Options{ID: "joe", DataDir: at, ClusterTLS: tls}
			if err := tryStart(o); !errors.Is(err, backup.ErrRecovering) {
				t.Fatalf("%s: a node starts: %v", what, err)
			}
		}
		if more {
			r, err = read(at)
			must(t, err)
			if r.Resumes != (cut > 0) {
				t.Errorf("%s: resumes %v", what, r.Resumes)
			}
			res, err := r.Run(ctx, false)
			must(t, err)
			must(t, r.Close())
			if res.Generation != 2 {
				t.Errorf("%s: generation %d", what, res.Generation)
			}
		}
		if tls {
			shutOut(t, at, filepath.Join(dir, "mike"))
		}
		r, err = read(at)
		if !errors.Is(err, backup.ErrRecovered) {
			t.Errorf("%s: recovered once more: %v", what, err)
		}
		if r == nil || r.Generation != 2 || r.Counts.Keys != 1 || len(r.Survey.Servers) != 1 || r.Survey.LastIndex != last+1 {
			t.Errorf("%s: %+v, want generation 2 and the key, at index %d", what, r, last+1)
		}
	}
}

// shutOut checks that a recovered node believes itself and no node of the cluster
// that it was of, and is believed by none.
func shutOut(t *testing.T, recovered, stale string) {
	t.Helper()
	joe, err := trust.OpenKeychain(trust.Directory(recovered), "joe")
	must(t, err)
	mike, err := trust.OpenKeychain(trust.Directory(stale), "mike")
	must(t, err)
	if joe.Holder().ClusterID == mike.Holder().ClusterID {
		t.Error("the certificate is still the old cluster's")
	}
	chain := func(k *trust.Keychain) []*x509.Certificate {
		own, err := k.Certificate()
		must(t, err)
		return []*x509.Certificate{own.Leaf}
	}
	if id, err := joe.Verify(chain(joe)); id != "joe" || err != nil {
		t.Errorf("it doesn't believe itself: %v", err)
	}
	for what, err := range map[string]error{
		"the survivor is believed": second(joe.Verify(chain(mike))),
		"the survivor believes it": second(mike.Verify(chain(joe))),
	} {
		if err == nil {
			t.Error(what)
		}
	}
}

func second(_ string, err error) error { return err }
