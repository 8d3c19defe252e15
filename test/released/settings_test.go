package released

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// TestReleasedSettingsOpen: the directory has all that write-settings has stored, in the snapshot and in the log. As
// worker_reruns says, the next worker gets the event that had begun.
func TestReleasedSettingsOpen(t *testing.T) {
	eachDirectory(t, "settings", func(t *testing.T, n joe, folder string) {
		holdsSettings(t, n, true)
		holdsSavedFiles(t, n, folder, 6)
		holdsFiles(t, n, folder, true)
		holdsCommands(t, n, 3)
		n.workerRuns(t, "!hang after")
	})
}

// TestReleasedSettingsAreRestored: the backup has what write-settings had stored half-way.
func TestReleasedSettingsAreRestored(t *testing.T) {
	eachBackup(t, "settings", func(t *testing.T, n joe, folder string) {
		holdsSettings(t, n, false)
		holdsSavedFiles(t, n, folder, 3)
		holdsFiles(t, n, folder, false)
		holdsCommands(t, n, 2)
	})
}

// holdsSettings checks the settings and the variables. all is false for the backup.
func holdsSettings(t *testing.T, n joe, all bool) {
	t.Helper()
	settings := map[string]string{
		"worker_reruns": "never", "worker_match_by_order": "true", "worker_overlap": "false",
		"worker_exclusive": "true", "standby": "false", "standby_stateless": "true", "worker_pace": "false",
		"worker_load_timeout": "31s", "worker_event_timeout": "6m0s", "worker_start_timeout": "3m0s",
		"worker_drain_timeout": "32s", "worker_quiet_timeout": "0s", "worker_canary": "2s", "worker_linger": "33s",
		"worker_linger_voice": "34s", "worker_defer": "false",
	}
	half := "before"
	memory := int64(1 << 30)
	plain := []string{"GREETING"}
	if all {
		settings["worker_reruns"] = "crash"
		delete(settings, "worker_pace")
		half = "after"
		memory = 2 << 30
		plain = append(plain, "GUILD")
	}
	n.View(func(s *fsm.State) {
		b := s.Bot("default")
		c := b.Config
		if !maps.Equal(c.WorkerSettings, settings) {
			t.Errorf("the worker's settings are\n%v, want\n%v", c.WorkerSettings, settings)
		}
		for name, value := range map[string]struct{ got, want any }{
			"worker_max_memory":  {c.WorkerMaxMemory, memory},
			"worker_restart_at":  {c.WorkerRestartAt, "0 4 29 2 *"},
			"alert_error_text":   {c.AlertErrorText, new(true)},
			"interrupted_notice": {c.InterruptedNotice, "Bitte später noch einmal."},
			"dead_menu_notice":   {c.DeadMenuNotice, "off"},
			"alert_webhook":      {b.AlertWebhook.URL, c.API + "/webhooks/1/webhook-" + half},
			"heartbeat_url":      {b.Heartbeat.URL, c.API + "/heartbeat-" + half},
			"variables":          {b.Env.Pairs(), []string{"GREETING=hello", "GUILD=1234567890"}},
			"plain names":        {b.Env.Plain, plain},
		} {
			if !reflect.DeepEqual(value.got, value.want) {
				t.Errorf("%s: %v, want %v", name, value.got, value.want)
			}
		}
	})
}

// holdsSavedFiles compares the saved files with those that the worker had on its disk just before they were replaced.
func holdsSavedFiles(t *testing.T, n joe, folder string, count int) {
	t.Helper()
	paths := []string{"data", "notes.json"}
	all := []fsm.SavedFiles{
		{Number: 1, Cause: fsm.SavedForMigration, CauseNumber: 2, Paths: paths},
		{Number: 2, Cause: fsm.SavedForPut, CauseNumber: 1, LastMigration: 2},
		{Number: 3, Cause: fsm.SavedForRestore, CauseNumber: 2, LastMigration: 2, Paths: paths},
		{Number: 4, Cause: fsm.SavedForMigration, CauseNumber: 3, LastMigration: 2, Paths: paths},
		{Number: 5, Cause: fsm.SavedForPut, CauseNumber: 3, LastMigration: 3},
		{Number: 6, Cause: fsm.SavedForRestore, CauseNumber: 4, LastMigration: 3, Paths: paths},
	}
	describe := func(s fsm.SavedFiles) string {
		return fmt.Sprintf("saved-%d, for cause %d with number %d, after migration %d, of %q\n",
			s.Number, s.Cause, s.CauseNumber, s.LastMigration, s.Paths)
	}
	var files fsm.Files
	n.View(func(s *fsm.State) { files = s.Bot("default").Files })
	if len(files.Saved) != count || files.LastSaved != all[count-1].Number {
		t.Fatalf("%d versions are saved, up to number %d; want %d", len(files.Saved), files.LastSaved, count)
	}
	for i, saved := range files.Saved {
		sums := readText(t, folder, fmt.Sprintf("saved-%d.sha256", i+1))
		if all[i].Cause == fsm.SavedForPut { // which has left the database alone
			_, sums, _ = strings.Cut(sums, "data/notes.db\n")
		}
		if got, want := describe(saved)+sumsOf(saved.Set), describe(all[i])+sums; got != want {
			t.Errorf("the saved files are\n%swant\n%s", got, want)
		}
		// If the time were lost, today's leader would give them the present one.
		if age := time.Since(time.UnixMilli(saved.At)); age < 30*time.Second || age > time.Hour {
			t.Errorf("saved-%d is %s old", saved.Number, age)
		}
	}
}

// holdsCommands checks the releases. All but the first came with --reinstall and --migrate; the second was rolled back.
func holdsCommands(t *testing.T, n joe, count int) {
	t.Helper()
	want := []string{
		"1 runs [/usr/bin/python3 main.py]; reinstalled: false, migrated: false, rolled back: false",
		"2 runs [/usr/bin/python3 main.py]; reinstalled: true, migrated: true, rolled back: true",
		"3 runs [/usr/bin/python3 main.py]; reinstalled: true, migrated: true, rolled back: false",
	}[:count]
	var got []string
	n.View(func(s *fsm.State) {
		for _, r := range s.Bot("default").Releases.List() {
			got = append(got, fmt.Sprintf("%d runs %s; reinstalled: %v, migrated: %v, rolled back: %v",
				r.Number, r.Command, r.Reinstall == r.ID, r.Migration.IsDone(), r.WasRolledBack))
		}
	})
	if !slices.Equal(got, want) {
		t.Errorf("the releases are\n%q, want\n%q", got, want)
	}
}
