package backup

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/node/backup"
)

// backupFile is the output of `backup save --json`.
type backupFile struct {
	backupfile.Header
	Format    int   `json:"format"`
	SizeBytes int64 `json:"size_bytes"`
}

// backupReport is the output of `backup inspect`.
type backupReport struct {
	backupFile
	// StateVerified is false for an encrypted backup without its key. Bots is empty then.
	StateVerified bool        `json:"state_verified"`
	Bots          []botReport `json:"bots"`
}

// botReport counts what a backup holds of one bot.
type botReport struct {
	Name        string `json:"name"`
	Shards      int    `json:"shards"`
	Guilds      int    `json:"guilds"`
	Keys        int    `json:"keys"`
	Unacked     int    `json:"unacked"`
	DeadLetters int    `json:"dead_letters"`
	LastPos     uint64 `json:"last_pos"`
	// The remaining fields describe the bot's worker. Release is the number of the current release, or 0.
	Files             int    `json:"files"`
	FilesBytes        int64  `json:"files_bytes"`
	FilesUnreplicated bool   `json:"files_unreplicated"`
	Releases          int    `json:"releases"`
	Release           uint64 `json:"release"`
}

func (a backupCommands) inspect() *cobra.Command {
	c := &cobra.Command{
		Use: "inspect NAME|FILE", Short: "Verify a backup and summarize its contents",
		Args:       terminal.Exactly("NAME|FILE"),
		SuggestFor: []string{"verify", "check"},
		Long: "Verify a whole backup and summarize its contents. Exits with 2 if the file is corrupt or not a " +
			"backup. For an encrypted backup without its key, only the checksums are verified and the header is shown.",
	}
	keyFile := c.Flags().String("key-file", "", KeyFileUsage)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var client *api.Client
		var err error
		if a.Target, err = a.FindTarget(cmd, args); err == nil {
			var release func()
			if client, release, err = a.Client(cmd.Context(), a.Target); err == nil {
				defer release()
			}
		}
		if _, missing := os.Stat(args[0]); missing != nil && !isListedName(args[0]) {
			return missing
		} else if missing != nil && err != nil { // a file needs no cluster
			return err
		}
		f, err := NewSources(a.Caller, client, *keyFile).fetch(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer f.close()
		r, err := inspectBackup(f)
		if err != nil {
			return err
		}
		if *asJSON {
			err = a.PrintJSON(r)
		} else {
			a.printReport(r)
		}
		if !r.StateVerified {
			a.Warnf(
				"the backup is encrypted: its checksums are valid, but inspecting its contents requires --key-file\n")
		}
		return err
	}
	return c
}

// inspectBackup verifies a backup's state, unless the backup is encrypted and there is no key.
func inspectBackup(f *fetchedBackup) (*backupReport, error) {
	r := &backupReport{Bots: []botReport{}}
	r.backupFile = backupFile{Header: f.Header, Format: backupfile.Format, SizeBytes: f.size}
	if f.Encryption != backupfile.None && f.unseal == nil {
		return r, nil
	}
	b, err := f.read(backup.Read)
	if err != nil {
		return nil, err
	}
	r.StateVerified = true
	for _, name := range b.State.BotNames() {
		r.Bots = append(r.Bots, reportBot(name, b.State.Bot(name)))
	}
	return r, nil
}

func reportBot(name string, bot *fsm.Bot) botReport {
	r := botReport{
		Name: name, Shards: len(bot.Shards()), Keys: bot.KeyCount(), DeadLetters: bot.DeadCount(), LastPos: bot.LastPos,
		Files: bot.Files.Set.Files(), FilesBytes: bot.Files.Set.Size(), FilesUnreplicated: bot.Files.Unreplicated != "",
		Releases: len(bot.Releases.List()), Release: bot.Releases.Current,
	}
	r.Unacked, _ = bot.Pending()
	for range bot.Cache().Guilds() {
		r.Guilds++
	}
	return r
}

func (a backupCommands) printReport(r *backupReport) {
	a.header(r.Header, r.SizeBytes)
	if !r.StateVerified {
		return
	}
	t := terminal.NewTable(a.Style, "bot", ">shards", ">guilds", ">keys", ">unacked", ">dead letters", ">last position")
	for _, b := range r.Bots {
		t.Add(b.Name, b.Shards, b.Guilds, b.Keys, b.Unacked, b.DeadLetters, b.LastPos)
	}
	a.Printf("\n%s\n", t)
	for _, b := range r.Bots {
		if b.Files > 0 || b.Releases > 0 {
			a.Printf("bot %s has %s (%s) and %s\n", terminal.Visible(b.Name), plural.Of(b.Files, "file"),
				terminal.BytesText(uint64(b.FilesBytes)), plural.Of(b.Releases, "release"))
		}
		if b.FilesUnreplicated {
			a.Printf("%s\n", a.Style.Red("the files of bot "+b.Name+" weren't replicated: writes are missing"))
		}
	}
	a.Printf("all checksums are valid, and the state matches the digest in the header\n")
}

func (a backupCommands) header(h backupfile.Header, size int64) {
	age := terminal.DurationText(time.Since(h.Created).Truncate(time.Second))
	a.PrintFields([][2]any{
		{"cluster", terminal.OrDash(h.Cluster)},
		{"created", h.Created.Local().Format(time.DateTime) + " (" + age + " ago)"},
		{"by", h.Node + ", botnode " + terminal.OrDash(h.Version)}, {"occasion", occasionText(h.Occasion)},
		{"index", fmt.Sprint(h.Index)}, {"term", fmt.Sprint(h.Term)}, {"generation", fmt.Sprint(h.Generation)},
		{"digest", h.Digest}, {"format", fmt.Sprint(backupfile.Format)}, {"encryption", h.Encryption},
		{"size", terminal.BytesText(uint64(size))},
		{"contents", countsText(h.Counts)},
	})
}

func countsText(c backupfile.Counts) string {
	return strings.Join([]string{
		plural.Of(c.Bots, "bot"), plural.Of(c.Shards, "shard"), plural.Of(c.Guilds, "guild"),
		plural.Of(c.Keys, "key"), plural.Of(c.Unacked, "unacked event"), plural.Of(c.DeadLetters, "dead letter"),
	}, ", ")
}
