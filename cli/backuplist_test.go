//go:build unix

package cli_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/fakes3"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// listed is a row of `botnode backup list --json`.
type listed struct {
	Name, File, Occasion string
	Time                 time.Time
	SizeBytes            int64 `json:"size_bytes"`
	Places               []string
}

func (c cluster) backups(id string) []listed {
	c.T.Helper()
	res := c.CLI(id, "backup", "list", "--json")
	c.Wants("backup list", res.Code, 0, res.Stderr)
	var out struct{ Backups []listed }
	c.Must(json.Unmarshal([]byte(res.Stdout), &out))
	return out.Backups
}

// awaitBackup returns the newest backup that a place has, once it has one.
func (c cluster) awaitBackup(id, place string) (found listed) {
	c.T.Helper()
	wait.Until(c.T, "a backup at "+place, func() bool {
		all := c.backups(id)
		i := slices.IndexFunc(all, func(b listed) bool { return slices.Contains(b.Places, place) })
		if i >= 0 {
			found = all[i]
		}
		return i >= 0
	})
	return found
}

func (c cluster) backupDir(id string) string { return filepath.Join(c.Dir, id+"-backups") }

// withBackups starts joe, mike and robert, each with a --backup-dir of its own. joe leads.
func (c cluster) withBackups(args ...string) {
	c.T.Helper()
	joe := c.found(append([]string{"--backup-dir", c.backupDir("joe")}, args...)...)
	for _, id := range []string{"mike", "robert"} {
		c.start(id, append([]string{"--backup-dir", c.backupDir(id)}, args...)...)
		c.run(id, "join "+joe.Addr, 0)
	}
}

// inProject makes the working directory that of a project whose cluster is joe's.
func (c cluster) inProject(t *testing.T) *project.Secrets {
	t.Helper()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	file := project.New(t.TempDir())
	t.Chdir(file.Dir)
	file.Hosts = []ssh.Host{{Name: "never-asked"}}
	c.Must(file.Save())
	secrets, err := file.Secrets(func(string) (string, bool) { return "", false })
	c.Must(err)
	secrets.Cluster = c.Status().ClusterID
	c.Must(secrets.Save())
	return secrets
}

// saveHere saves a backup in a project's folder, and returns its short name.
func (c cluster) saveHere(id string, secrets *project.Secrets, occasion string) string {
	c.T.Helper()
	h, err := setup.SaveBackup(c.T.Context(), c.Client(id), secrets, occasion)
	c.Must(err)
	return backupfile.ShortName(h.FileName())
}

func TestTryingRestoresDropsNoOtherBackup(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--cluster-tls")
		secrets := c.inProject(t)
		save := func(occasion string) string {
			c.run("joe", "kv put k v", 0) // each backup gets an index of its own
			return c.saveHere("joe", secrets, occasion)
		}
		needed := []string{save(api.OccasionDeploy), save(api.OccasionBeforeRestore)}
		firstTry := save(api.OccasionRestore)
		for range 3 {
			save(api.OccasionRestore)
			save(api.OccasionRollback)
		}
		if list := c.run("joe", "backup list", 0, needed...); strings.Contains(list, firstTry) {
			t.Errorf("more than five backups of restores are kept:\n%s", list)
		}
	})
}

func TestBackupsOfAllNodesAreListedAndFetched(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.withBackups()
		first := c.awaitBackup("robert", "node joe")
		for i := range 3 { // so that the next backup has several pieces
			value := make([]byte, min(fsm.MaxValue, 256<<10))
			_, _ = rand.Read(value)
			_, err := c.Client("joe").PutKV(t.Context(), fmt.Sprint("k", i), value, nil)
			c.Must(err)
		}
		c.Lead("mike")
		second := c.awaitBackup("robert", "node mike")
		want, err := os.ReadFile(filepath.Join(c.backupDir("mike"), second.File))
		c.Must(err)
		if all := c.backups("robert"); len(all) != 2 || all[0].Name != second.Name || all[1].Name != first.Name ||
			second.SizeBytes != int64(len(want)) || len(want) < 512<<10 || second.Occasion != api.OccasionScheduled {
			t.Fatalf("the file has %d bytes, and the list is %+v", len(want), all)
		}
		c.run("robert", "backup list", 0, second.Name, second.Time.Local().Format(time.DateTime), "KiB", "scheduled")

		for id, name := range map[string]string{"robert": second.Name, "mike": second.File} {
			out := filepath.Join(c.Dir, "got-at-"+id)
			c.run(id, "backup get "+name+" --out "+out, 0)
			if got, err := os.ReadFile(out); err != nil || !bytes.Equal(got, want) {
				t.Errorf("through %s: %d bytes, %v", id, len(got), err)
			}
			c.run(id, "backup get "+name+" --out "+out, errs.ExitFailed, "--force")
		}
		c.run("robert", "backup inspect "+second.Name, 0, "scheduled", "the state matches")
		c.run("robert", "files list --backup "+first.Name, 0, "0 files")
		c.run("robert", "backup get b000000", errs.ExitUsage, "no such file or backup", "botnode backup list")

		c.Must(os.WriteFile(filepath.Join(c.backupDir("robert"), second.File), want[:len(want)-1], 0o600))
		if places := c.backups("joe")[0].Places; !slices.Equal(places, []string{"node mike", "node robert"}) {
			t.Errorf("a backup on two nodes is at %q", places)
		}
		cut := filepath.Join(c.Dir, "cut")
		c.run("robert", "backup get "+second.Name+" --out "+cut, errs.ExitFailed, "damaged")
		if _, err := os.Stat(cut); err == nil {
			t.Error("a damaged backup was written")
		}

		c.Kill9("joe")
		if out := c.run("robert", "backup list", 0, "can't list the backups of node joe"); strings.Contains(out, first.Name) {
			t.Errorf("without joe: %s", out)
		}
		if _, err := c.Client("mike").GetBackup(t.Context(), first.File, new(bytes.Buffer)); !errors.Is(err, errs.ErrNotReady) {
			t.Errorf("the backup of a node that is down: %v", err)
		}
	})
}

func TestOnlyTheClustersBackupsAreServed(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--backup-dir", c.backupDir("joe"))
		own := c.awaitBackup("joe", "node joe")
		const foreign = "botnode-other-1-20260101T000000Z.backup"
		link := "botnode-" + backupfile.ClusterOf(own.File) + "-1-20260101T000000Z.backup"
		c.Must(os.WriteFile(filepath.Join(c.backupDir("joe"), foreign), []byte("x"), 0o600))
		c.Must(os.Symlink(c.File("private", "x"), filepath.Join(c.backupDir("joe"), link)))
		for name, want := range map[string]error{
			foreign: errs.ErrBadRequest, "../private": errs.ErrBadRequest, "x/../" + own.File: errs.ErrBadRequest,
			link: errs.ErrNotFound,
		} {
			if n, err := c.Client("joe").GetBackup(t.Context(), name, new(bytes.Buffer)); !errors.Is(err, want) {
				t.Errorf("%s: %d bytes, %v", name, n, err)
			}
		}
		if all := c.backups("joe"); len(all) != 1 {
			t.Errorf("%+v", all)
		}
	})
}

func TestABackupsKeyIsFoundAfterARotation(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--cluster-tls", "--backup-dir", c.backupDir("joe"))
		old := c.awaitBackup("joe", "node joe")
		key := c.OK("joe", "tls", "backup-key")
		c.run("joe", "tls rotate", 0)
		wait.Until(t, "the new key", func() bool { return c.OK("joe", "tls", "backup-key") != key })
		c.run("joe", "backup inspect "+old.Name, 0, "epoch 1", "the state matches")
		newKey := c.File("key", c.OK("joe", "tls", "backup-key"))
		c.run("joe", "backup inspect "+old.Name+" --key-file "+newKey, errs.ExitUsage, "encrypted")
	})
}

func TestBackupOnAServerIsNotOffTheMachines(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--cluster-tls")
		secrets := c.inProject(t)
		secrets.Hosts = []string{"root@other", "root@localhost/2"}
		c.saveHere("joe", secrets, api.OccasionDeploy)
		if backups := c.Status().Backups; backups != nil && backups.OffMachinesMS != 0 {
			t.Errorf("the backup counts as off the machines: %+v", backups)
		}
	})
}

// TestBackupsOnThisComputer: they are of use without the cluster, and in the cluster that takes its place.
func TestBackupsOnThisComputer(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--cluster-tls")
		secrets := c.inProject(t)
		c.run("joe", "kv put k old", 0)
		name := c.saveHere("joe", secrets, api.OccasionDeploy)
		c.run("joe", "backup list", 0, name, "after a deploy", "this computer")
		c.run("joe", "status", 0, "old, on a computer")
		c.Term("joe")
		c.run("joe", "backup list", 0, name, "can't list the backups of the cluster")
		c.run("joe", "backup inspect "+name, 0, "the state matches")

		c.start("mike", "--bootstrap", "--cluster-tls")
		c.run("mike", "wait --for ready", 0)
		if all := c.backups("mike"); len(all) != 0 {
			t.Errorf("a cluster that isn't the project's lists %+v", all)
		}
		secrets.Cluster = c.Status().ClusterID
		c.Must(secrets.Save())
		c.run("mike", "backup list", 0, name)
		c.run("mike", "backup restore --yes "+name, 0)
		c.run("mike", "kv get --raw k", 0, "old")

		c.Term("mike")
		c.Must(os.RemoveAll(secrets.BackupDir()))
		c.run("mike", "backup list", errs.ExitUnknown, "can't be reached")
	})
}

// TestBackupsInS3 runs on the real clock, since the S3 library uses the machine's network.
func TestBackupsInS3(t *testing.T) {
	bucket := new(fakes3.Bucket)
	server := httptest.NewServer(bucket)
	t.Cleanup(server.Close)
	settings := map[string]string{
		"BOTNODE_BACKUP_S3": server.URL + "/bucket/bot", "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret",
		"AWS_REGION": "here",
	}
	for name, value := range settings {
		t.Setenv(name, value)
	}
	c := cluster{testcluster.New(t, testcluster.NewVirtual(t), sim.Options{Latency: -1, Token: secret})}
	joe := c.start("joe", "--bootstrap", "--backup-dir", c.backupDir("joe"), "--backup-s3", settings["BOTNODE_BACKUP_S3"])
	both := c.awaitBackup("joe", "S3")
	if !slices.Equal(both.Places, []string{"node joe", "S3"}) {
		t.Errorf("%+v", both)
	}
	wait.Until(t, "the status has the copy", func() bool { return c.Status().Backups.OffMachinesPlace == "s3" })
	c.run("joe", "status", 0, "old, in S3")
	c.start("mike")
	c.run("mike", "join "+joe.Addr, 0)
	c.run("mike", "backup list", 0, "can't list the backups of S3", "node joe has --backup-s3")

	bucket.Refuse(true)
	c.run("joe", "backup list", 0, both.Name, "can't list the backups of S3", "Access Denied")
	bucket.Refuse(false)

	// Only S3 has the backup. The folder gets a newer one at once.
	c.Must(os.Remove(filepath.Join(c.backupDir("joe"), both.File)))
	check := func(who string) {
		t.Helper()
		all := c.backups("joe")
		both.Places = []string{"S3"}
		if !slices.ContainsFunc(all, func(b listed) bool { return fmt.Sprint(b) == fmt.Sprint(both) }) {
			t.Errorf("%s lists %+v, without %+v", who, all, both)
		}
		c.run("joe", "backup inspect "+both.Name, 0, "the state matches")
	}
	check("the node")

	secrets := c.inProject(t)
	secrets.NodeSettings = settings
	c.Must(secrets.Save())
	c.Kill9("joe")
	check("this computer")
}
