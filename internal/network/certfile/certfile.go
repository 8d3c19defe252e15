// Package certfile serves TLS with a certificate that is reloaded when its files change, or with
// one that the caller supplies.
package certfile

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/input/textfile"
)

// Err is returned for a certificate or key that can't be used.
var Err = errors.New("can't load the TLS certificate")

// every is the minimum time between two checks of the files.
const every = 10 * time.Second

// Certificate is a TLS certificate that is reloaded when its files are replaced, so later
// handshakes use the renewed one. It is safe for concurrent use.
type Certificate struct {
	certFile, keyFile string
	log               *zap.Logger
	now               func() time.Time

	mu      sync.Mutex // guards what follows
	current *tls.Certificate
	files   [2]fileMark // the versions of the files from which current was read
	looked  time.Time
}

// maxFile bounds a certificate with its chain, in bytes.
const maxFile = 1 << 20

// fileMark identifies a version of a file.
type fileMark struct {
	at   time.Time
	size int64
}

// Load reads a certificate with its chain and its key, both PEM. Errors wrap Err.
func Load(certFile, keyFile string, log *zap.Logger) (*Certificate, error) {
	if log == nil {
		log = zap.NewNop()
	}
	c := &Certificate{certFile: certFile, keyFile: keyFile, log: log, now: time.Now}
	marks, err := c.marks()
	if err == nil {
		err = c.read(marks)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", Err, err)
	}
	c.looked = c.now()
	return c, nil
}

// marks stats both files.
func (c *Certificate) marks() (marks [2]fileMark, err error) {
	for i, name := range []string{c.certFile, c.keyFile} {
		info, err := os.Stat(name)
		if err != nil {
			return marks, err
		}
		marks[i] = fileMark{info.ModTime(), info.Size()}
	}
	return marks, nil
}

// read makes the files' content the current certificate.
func (c *Certificate) read(marks [2]fileMark) error {
	cert, err := textfile.Read(c.certFile, maxFile)
	if err != nil {
		return err
	}
	key, err := textfile.Read(c.keyFile, maxFile)
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return err
	}
	c.current = &pair
	c.files = marks
	return nil
}

// get returns the certificate for a handshake. While the files are unusable, as when only one of
// them has been replaced, it returns the previous certificate.
func (c *Certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.now(); now.Sub(c.looked) >= every {
		c.looked = now
		marks, err := c.marks()
		if err == nil && marks != c.files {
			if err = c.read(marks); err == nil {
				c.log.Info("TLS certificate reloaded", zap.String("file", c.certFile))
			}
		}
		if err != nil {
			c.log.Warn("can't reload the TLS certificate; keeping the previous one",
				zap.String("code", "certificate_files"),
				zap.String("file", c.certFile), zap.Error(err))
		}
	}
	return c.current, nil
}

// NotAfter returns the expiry time of the current certificate.
func (c *Certificate) NotAfter() time.Time {
	pair, _ := c.get(nil) // get never fails
	return pair.Leaf.NotAfter
}

// Listen wraps a listener into TLS with the certificate.
func (c *Certificate) Listen(ln net.Listener) net.Listener { return Listen(ln, c.get) }

// Listen wraps a listener into TLS; get returns the certificate of a handshake.
// HTTP/2 isn't offered: a WebSocket begins as HTTP/1.1.
func Listen(ln net.Listener, get func(*tls.ClientHelloInfo) (*tls.Certificate, error)) net.Listener {
	return tls.NewListener(ln, &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}, GetCertificate: get,
	})
}
