package inspect

import (
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

// backupsText says how old the newest backups are.
func backupsText(b *api.BackupStatus) string {
	newest := "none"
	if b.NewestMS != 0 {
		newest = terminal.AgeText(time.UnixMilli(b.NewestMS)) + " old"
	}
	off := terminal.AgeText(time.UnixMilli(b.OffMachinesMS)) + " old"
	switch {
	case b.OffMachinesMS == 0:
		off = "none"
	case b.OffMachinesPlace == "s3":
		off += ", in S3"
	default:
		off += ", on a computer"
	}
	return "newest backup: " + newest + "; off the machines: " + off
}

// backups reports the newest backups. Their absence is no failure, since the owner may keep copies in other ways.
func (d *Doctor) backups(b *api.BackupStatus) {
	check := DoctorCheck{Name: "backup", OK: true, Message: backupsText(b)}
	switch {
	case b.NewestMS == 0:
		check.Hint = "start every node with --backup-dir DIR"
	case b.OffMachinesMS == 0:
		check.Hint = d.Caller.WithProgramName("to survive the loss of all machines, use --backup-s3, " +
			"or run `botnode backup save FILE` on another computer")
	default:
		d.Pass(check.Name, "%s", check.Message)
		return
	}
	d.Record(d.Caller.Style.Dim("note"), check)
}
