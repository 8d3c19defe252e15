package cli

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/storage/backupfile"
)

// backupsText says how old the newest backups are.
func backupsText(b *api.BackupStatus) string {
	newest := "none"
	if b.NewestMS != 0 {
		newest = ageText(time.UnixMilli(b.NewestMS)) + " old"
	}
	off := ageText(time.UnixMilli(b.OffMachinesMS)) + " old"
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
func (d *doctor) backups(b *api.BackupStatus) {
	check := doctorCheck{Name: "backup", OK: true, Message: backupsText(b)}
	switch {
	case b.NewestMS == 0:
		check.Hint = "start every node with --backup-dir DIR"
	case b.OffMachinesMS == 0:
		check.Hint = d.a.withProgramName("to survive the loss of all machines, use --backup-s3, " +
			"or run `botnode backup save FILE` on another computer")
	default:
		d.ok(check.Name, "%s", check.Message)
		return
	}
	d.record(d.a.style.dim("note"), check)
}

// noteDownload tells the cluster of a backup that this computer has saved, unless this may be a node's own machine.
func (a *caller) noteDownload(ctx context.Context, client *api.Client, h backupfile.Header) {
	if slices.ContainsFunc(a.target.hosts, func(n tunnel.Node) bool { return n.Host.IsLocalhost() }) {
		return
	}
	if len(a.target.hosts) > 0 || isOtherMachine(ctx, a.target.url) {
		setup.NoteDownload(ctx, client, h)
	}
}

// isOtherMachine reports whether the host in a value of --http is known to have none of this machine's addresses.
func isOtherMachine(ctx context.Context, address string) bool {
	u, err := url.Parse("//" + strings.TrimPrefix(strings.TrimPrefix(address, "http://"), "https://"))
	if err != nil {
		return false
	}
	theirs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	own, ownErr := net.InterfaceAddrs()
	return err == nil && ownErr == nil && !slices.ContainsFunc(theirs, func(ip netip.Addr) bool {
		ip = ip.Unmap()
		isIt := func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") }
		return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, isIt)
	})
}
