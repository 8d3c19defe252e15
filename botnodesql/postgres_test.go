//go:build linux

package botnodesql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/lib/pq"

	"github.com/botnode/botnode/internal/base/pause"
)

// server is the PostgreSQL of all tests. The first that needs it starts it.
var server postgres

// postgres is a server that listens only on a unix socket in its temporary directory.
type postgres struct {
	once    sync.Once
	err     error
	dir     string
	as      *syscall.Credential // nil unless the test runs as root, which PostgreSQL refuses
	cmd     *exec.Cmd
	admin   *sql.DB
	schemas atomic.Int32
}

// newSchema returns the address of an empty schema.
func (p *postgres) newSchema(t *testing.T) string {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		t.Skip("there is no PostgreSQL in /usr/lib/postgresql: install the package postgresql")
	}
	p.once.Do(func() { p.err = p.start(filepath.Dir(found[0])) })
	if p.err != nil {
		t.Fatalf("starting PostgreSQL: %v", p.err)
	}
	schema := fmt.Sprintf("test%d", p.schemas.Add(1))
	if _, err := p.admin.ExecContext(t.Context(), "CREATE SCHEMA "+schema); err != nil {
		t.Fatal(err)
	}
	return p.dsn() + " search_path=" + schema
}

func (p *postgres) dsn() string {
	return "host=" + p.dir + " port=5432 user=bot dbname=postgres sslmode=disable"
}

func (p *postgres) start(bin string) (err error) {
	if err := p.makeDir(); err != nil {
		return err
	}
	data := filepath.Join(p.dir, "data")
	initdb := p.command(filepath.Join(bin, "initdb"), "-D", data, "-U", "bot", "-A", "trust", "--no-sync",
		"--no-locale", "-E", "UTF8")
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w\n%s", err, out)
	}
	log, err := os.Create(filepath.Join(p.dir, "log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := p.command(filepath.Join(bin, "postgres"), "-D", data, "-k", p.dir, "-p", "5432", "-c", "listen_addresses=",
		"-c", "fsync=off", "-c", "autovacuum=off", "-c", "shared_buffers=8MB")
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		return err
	}
	p.cmd = cmd
	if p.admin, err = sql.Open("postgres", p.dsn()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := pause.Try(ctx, 20*time.Millisecond, func() error { return p.admin.PingContext(ctx) }); err != nil {
		said, _ := os.ReadFile(log.Name())
		return fmt.Errorf("%w\n%s", err, said)
	}
	return nil
}

// makeDir makes the server's directory. It isn't below TMPDIR, which another user may not reach, and which may be
// too long for a socket's path.
func (p *postgres) makeDir() (err error) {
	if p.dir, err = os.MkdirTemp("/tmp", "botnodesql"); err != nil || os.Getuid() != 0 {
		return err
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return err
	}
	uid, badUser := strconv.Atoi(nobody.Uid)
	gid, badGroup := strconv.Atoi(nobody.Gid)
	if err := errors.Join(badUser, badGroup); err != nil {
		return err
	}
	p.as = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return os.Chown(p.dir, uid, gid)
}

func (p *postgres) command(path string, args ...string) *exec.Cmd {
	cmd := exec.Command(path, args...)
	cmd.Dir = p.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.as, Pdeathsig: syscall.SIGQUIT}
	return cmd
}

// stop ends the server, if it was started, and removes its directory.
func (p *postgres) stop() {
	if p.admin != nil {
		_ = p.admin.Close()
	}
	if p.cmd != nil {
		_ = p.cmd.Process.Signal(syscall.SIGQUIT)
		_ = p.cmd.Wait()
	}
	if p.dir != "" {
		_ = os.RemoveAll(p.dir)
	}
}
