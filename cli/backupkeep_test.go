//go:build unix

package cli_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestDailyBackupsOfAFormerLeader: they stay for a week, and go although their node doesn't lead again.
func TestDailyBackupsOfAFormerLeader(t *testing.T) {
	for _, daily := range []bool{true, false} {
		t.Run(fmt.Sprint("daily=", daily), func(t *testing.T) {
			onCluster(t, func(t *testing.T, c cluster) {
				c.withBackups("--backup-every", "2s", "--backup-keep", "2", fmt.Sprint("--backup-daily=", daily))
				id := c.Status().ClusterID
				var want []string
				for days := 9; days > 0; days-- {
					for hour := range 2 {
						at := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -days).Add(time.Duration(hour) * time.Hour)
						name := fmt.Sprintf("botnode-%s-1-%s.backup", id, at.Format("20060102T150405Z"))
						c.Must(os.WriteFile(filepath.Join(c.backupDir("mike"), name), nil, 0o600))
						if !daily || days <= 7 && hour == 1 {
							want = append(want, name)
						}
					}
				}
				time.Sleep(5 * time.Second)
				if got := c.listing(c.backupDir("mike")); !slices.Equal(got, want) {
					t.Errorf("the follower has %q", got)
				}
				if got := c.listing(c.backupDir("joe")); len(got) != 2 {
					t.Errorf("the leader has %q", got)
				}
			})
		})
	}
}

// TestThinnedBackupsStillCount: a follower's backup expires although the leader had no room for its successors.
func TestThinnedBackupsStillCount(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.withBackups("--backup-every", "2s", "--backup-keep", "8", "--backup-daily")
		put := func(node, prefix string, daysAgo int) {
			at := time.Now().UTC().AddDate(0, 0, -daysAgo).Format("20060102T150405Z")
			name := fmt.Sprintf("%sbotnode-%s-1-%s.backup", prefix, c.Status().ClusterID, at)
			c.Must(os.WriteFile(filepath.Join(c.backupDir(node), name), nil, 0o600))
		}
		put("mike", "", 8)
		for days := range 7 {
			put("joe", ".thinned-", days+1)
		}
		wait.Until(t, "the old backup is gone", func() bool { return len(c.listing(c.backupDir("mike"))) == 0 })
		wait.Until(t, "the status says so", func() bool { return strings.Contains(c.OK("mike", "status"), "joe keeps only") })
	})
}

func TestStatusSaysHowOldTheBackupsAre(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.withBackups()
		first := c.awaitBackup("mike", "node joe")
		c.run("mike", "backup save "+filepath.Join(c.Dir, "on-the-machine"), 0)
		c.run("mike", "status", 0, " s old; off the machines: none")
		c.run("mike", "doctor", 0, "note newest backup: ", "--backup-s3")

		time.Sleep(2 * time.Second)
		var downloaded backupfile.Header
		c.Must(json.Unmarshal([]byte(c.OK("mike", "backup", "save", filepath.Join(c.Dir, "far"), "--json")), &downloaded))
		c.Must(c.Client("mike").NoteDownload(t.Context(), downloaded.FileName()))
		c.Must(c.Client("mike").NoteDownload(t.Context(), first.File)) // an older one
		future := regexp.MustCompile(`-\d+-`).ReplaceAllString(first.File, "-99999999-")
		if err := c.Client("mike").NoteDownload(t.Context(), future); !errors.Is(err, errs.ErrBadRequest) {
			t.Errorf("a backup that can't exist: %v", err)
		}
		// Any node may win the election after the restart, and would save another backup if its folder had none.
		c.Lead("robert")
		c.awaitBackup("mike", "node robert")
		time.Sleep(2 * time.Second)
		c.Lead("mike")
		newest := c.awaitBackup("robert", "node mike")
		c.RestartAll(time.Second)
		c.WaitReady()
		c.Lead("joe") // its folder has a backup that is recent enough
		c.Kill9("mike")
		wait.For(t, "the status", func() error {
			st, err := c.StatusAt("robert")
			if err != nil {
				return err
			}
			b := st.Backups
			return wait.That(b.NewestMS == newest.Time.Truncate(time.Second).UnixMilli() &&
				b.OffMachinesMS == downloaded.Created.Truncate(time.Second).UnixMilli(), "%+v", b)
		})
		c.run("robert", "status", 0, " s old, on a computer")
		c.run("robert", "status --json", 0, `"off_machines_place": "computer"`)
		c.run("robert", "doctor", errs.ExitFailed, "ok   newest backup: ")
	})
}

var undoCommand = regexp.MustCompile("to undo this restore, run `botnode (.*)`")

func TestARestoreCanBeUndone(t *testing.T) {
	for _, place := range []string{"this computer", "node joe"} {
		t.Run(place, func(t *testing.T) {
			onCluster(t, func(t *testing.T, c cluster) {
				c.found("--cluster-tls", "--backup-dir", c.backupDir("joe"), "--backup-keep", "2")
				c.run("joe", "kv put k old", 0)
				oldest := filepath.Join(c.Dir, "saved")
				c.run("joe", "backup save "+oldest, 0)
				if place == "this computer" {
					secrets := c.inProject(t)
					oldest = c.saveHere("joe", secrets, api.OccasionSetup)
					for range 4 {
						c.saveHere("joe", secrets, api.OccasionDeploy)
					}
				}
				c.run("joe", "kv put k new", 0)
				time.Sleep(3 * time.Second)
				out := c.run("joe", "backup restore --yes "+oldest, 0, "saved the present state", "on "+place)
				c.run("joe", "kv get --raw k", 0, "old")
				all := c.backups("joe")
				if place == "this computer" {
					if all[0].Occasion != api.OccasionRestore {
						t.Errorf("the newest on this computer isn't of the restored state: %+v", all)
					}
					all = all[1:]
				}
				undo := undoCommand.FindStringSubmatch(out)
				if all[0].Occasion != api.OccasionBeforeRestore || undo == nil || !strings.Contains(undo[1], all[0].Name) {
					t.Fatalf("%s\n%+v", out, all)
				}
				c.run("joe", undo[1]+" --yes", 0)
				c.run("joe", "kv get --raw k", 0, "new")
			})
		})
	}
}

func TestRestoreNeverLosesThePresentStateUnasked(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		file := filepath.Join(c.Dir, "saved")
		c.run("joe", "status", 0, "newest backup: none; off the machines: none")
		c.run("joe", "backup save "+file, 0)
		canBeUndone := func(flags string, says ...string) {
			t.Helper()
			c.run("joe", "kv put k new", 0)
			out := c.run("joe", "backup restore --yes "+flags+file, 0, says...)
			undo := regexp.MustCompile(`backup restore \S+before-restore-\S+\.backup`).FindString(out)
			c.run("joe", undo+" --yes --no-save", 0)
			c.run("joe", "kv get --raw k", 0, "new")
		}
		canBeUndone("")

		c.Term("joe")
		c.Nodes["joe"].Args = append(c.Nodes["joe"].Args, "--backup-dir", c.backupDir("joe"))
		c.Restart("joe")
		c.awaitBackup("joe", "node joe")
		c.Must(os.RemoveAll(c.backupDir("joe")))
		canBeUndone("--hold ", "can't save the present state on the node", "no such file")

		if runtime.GOOS == "linux" { // not even root can write beside this name
			f, err := os.Open(file)
			c.Must(err)
			defer f.Close()
			c.run("joe", fmt.Sprint("backup restore --yes /proc/self/fd/", f.Fd()), 1, "nothing was restored", "--no-save")
			c.run("joe", "kv get --raw k", 0, "new")
		}
		if out := c.run("joe", "backup restore --yes --hold --no-save "+file, 0); strings.Contains(out, "undo") {
			t.Error(out)
		}
		if _, err := c.Client("joe").KeepBackup(t.Context(), api.OccasionManual); !errors.Is(err, errs.ErrRefused) {
			t.Errorf("a backup while the bots are held: %v", err)
		}
	})
}

func TestARestoreWarnsOfErasures(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		const warning = "`botnode forget` has been used"
		c.found()
		before, after := filepath.Join(c.Dir, "before"), filepath.Join(c.Dir, "after")
		c.run("joe", "backup save "+before, 0)
		time.Sleep(time.Second)
		c.run("joe", "forget --user 1586140739522265089 --yes", 0)
		c.run("joe", "backup save "+after, 0)
		if out := c.run("joe", "backup restore --yes "+after, 0); strings.Contains(out, warning) {
			t.Errorf("a backup from after the erasure: %s", out)
		}
		c.run("joe", "backup restore "+before, errs.ExitUsage, warning, "confirmation is required")
		for range 2 { // the first restore doesn't make the cluster forget its erasure
			c.run("joe", "backup restore --yes "+before, 0, warning+" since")
		}
		if status := c.run("joe", "status --json", 0, "last_erasure"); strings.Contains(status, "1586140739522265089") {
			t.Error(status)
		}
	})
}
