//go:build linux

package sshlab

import (
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// installUnit is a script that installs a unit whose program adds a line to a file at each start.
const installUnit = `useradd --system botnode
echo 'WORD="two words"' >/etc/word
cat >/etc/systemd/system/botnode.service <<'END'
[Service]
ExecStart=false
ExecStart=
ExecStart=sh -c "echo $$(id -un) $$WORD 100%% >>$$STATE_DIRECTORY/starts; exec sleep infinity"
User=botnode
StateDirectory=botnode
EnvironmentFile=/etc/word
Restart=on-failure
RestartSec=0
[Install]
WantedBy=multi-user.target
END
systemctl enable --now botnode`

func on(t *testing.T, m *Machine, script string) string {
	t.Helper()
	out, err := m.Shell(t.Context(), script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// withBoth runs a test with the stand-in, and in the long form with systemd too. So the two behave alike.
func withBoth(t *testing.T, servers int, test func(*testing.T, *Lab)) {
	t.Run("stand-in", func(t *testing.T) { test(t, New(t, Options{Servers: servers})) })
	t.Run("systemd", func(t *testing.T) { test(t, newWithSystemd(t, servers)) })
}

func newWithSystemd(t *testing.T, servers int) *Lab {
	if testing.Short() {
		t.Skip("long form")
	}
	return New(t, Options{Servers: servers, Systemd: true})
}

func TestAServerRunsItsUnitUntilItIsWiped(t *testing.T) { withBoth(t, 2, runsItsUnitUntilItIsWiped) }

func runsItsUnitUntilItIsWiped(t *testing.T, l *Lab) {
	a := l.Servers[0]
	started := func(times int) {
		t.Helper()
		wait.For(t, "the unit's start", func() error {
			got := on(t, a, "cat /var/lib/botnode/starts || true")
			return wait.That(got == strings.Repeat("botnode two words 100%\n", times), "got %q", got)
		})
	}
	on(t, a, installUnit)
	started(1)
	on(t, l.Laptop, "ssh admin@a sudo systemctl restart botnode")
	started(2)
	a.PowerOff()
	if err := a.Boot(); err != nil {
		t.Fatal(err)
	}
	started(3)
	const untouched = "! test -e /etc/word && ! test -e /var/lib/botnode && ! systemctl is-active botnode && ! id botnode"
	on(t, l.Laptop, "ssh root@b '"+untouched+"'")
	if err := a.Wipe(); err != nil {
		t.Fatal(err)
	}
	on(t, l.Laptop, "ssh root@a '"+untouched+"'")
}

// installTwo is a script that installs two units, which print their word. The second has its word from a drop-in.
const installTwo = `cd /etc/systemd/system
cat >botnode.service <<'END'
[Service]
Environment=WORD=first
ExecStart=sh -c "echo $$WORD; exec sleep infinity"
[Install]
WantedBy=multi-user.target
END
cp botnode.service botnode-2.service
mkdir botnode-2.service.d
printf '[Service]\nEnvironment=WORD=second\n' >botnode-2.service.d/worker.conf
systemctl daemon-reload
systemctl enable --now botnode
systemctl enable --now botnode-2`

func TestOneOfTwoUnitsIsRemoved(t *testing.T) {
	withBoth(t, 1, func(t *testing.T, l *Lab) {
		a := l.Servers[0]
		on(t, a, installTwo)
		wait.For(t, "both words", func() error {
			got := on(t, a, `for unit in botnode botnode-2; do
				echo $unit
				journalctl -u $unit | grep -oE 'first|second' || true
			done`)
			return wait.That(got == "botnode\nfirst\nbotnode-2\nsecond\n", "got %q", got)
		})
		got := on(t, a, `try() { systemctl "$@" >/dev/null 2>&1 && echo yes || echo no; }
			try reset-failed botnode-2
			try disable --now botnode-2
			rm -r /etc/systemd/system/botnode-2.*
			try daemon-reload
			try disable --now botnode-2
			try reset-failed botnode-2
			try is-active botnode-2
			try is-active botnode`)
		if want := "yes\nyes\nyes\nno\nno\nno\nyes\n"; got != want {
			t.Errorf("the commands succeed so: %q, want %q", got, want)
		}
		a.Kill()
		if journal := a.Journal(); !strings.Contains(journal, "first") || !strings.Contains(journal, "second") {
			t.Errorf("the journal of the killed server is %q", journal)
		}
	})
}

// TestSystemdLeavesThisMachineAlone looks at what the server may do, and tries none of it.
func TestSystemdLeavesThisMachineAlone(t *testing.T) {
	l := newWithSystemd(t, 1)
	const units = "systemctl list-units --all --plain --no-legend --state=loaded --type=service,timer,automount"
	for _, c := range []struct{ script, want string }{
		{"cat /proc/1/comm; grep ^0 /proc/1/cgroup", "systemd 0::/init.scope"},
		{"for p in / /sys /proc/sys; do findmnt -no OPTIONS $p | tail -1 | cut -c -2; done", "ro ro ro"},
		{"find /dev '(' -type b -o -type c ')' -printf '%f\\n' | sort", "full null ptmx random tty urandom zero"},
		{units + " | cut -d ' ' -f 1", "ssh.service systemd-journald.service"},
		{"setpriv -d | grep ^Capability | grep -oE 'sys_(admin|time|module|boot|rawio)'", "sys_admin"},
	} {
		if err := os.WriteFile(l.Servers[0].Path("/root/look"), []byte(c.script), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(on(t, l.Laptop, "ssh root@a sh look")), " "); got != c.want {
			t.Errorf("%s prints %q, want %q", c.script, got, c.want)
		}
	}
	l.Close()
	if _, err := os.Stat(l.group); err == nil {
		t.Errorf("the control group %s is left", l.group)
	}
}

func TestAServerIsCapped(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	l := New(t, Options{Servers: 1, Systemd: true, MemoryBytes: 128 << 20, DiskBytes: 100 << 20})
	a := l.Servers[0]
	if err := a.Wipe(); err != nil {
		t.Fatal(err)
	}
	got := on(t, l.Laptop, `for size in 20M 200M; do
		ssh root@a systemd-run -q --unit=use-$size --service-type=oneshot \
			dd if=/dev/zero of=/dev/null count=1 bs=$size && echo yes || echo no
		ssh root@a fallocate -l $size /opt/file && echo yes || echo no
	done`)
	if want := "yes\nyes\nno\nno\n"; got != want {
		t.Errorf("the commands succeed so: %q, want %q", got, want)
	}
	on(t, a, "systemd-run --unit=look --service-type=oneshot -p ProtectProc=invisible "+
		"grep 'MemTotal: *131072 kB' /proc/meminfo")
	if kills, err := a.MemoryKills(); kills != 1 {
		t.Errorf("%d kills, %v", kills, err)
	}
	l.Close()
	for _, path := range []string{l.memoryGroup, a.Path("/opt")} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s is left", path)
		}
	}
}
