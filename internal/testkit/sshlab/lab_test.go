package sshlab

import (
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
END
systemctl enable --now botnode`

func TestAServerRunsItsUnitUntilItIsWiped(t *testing.T) {
	l := New(t, Options{Servers: 2})
	a := l.Servers[0]
	on := func(m *Machine, script string) string {
		t.Helper()
		out, err := m.Shell(t.Context(), script)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	started := func(times int) {
		t.Helper()
		wait.For(t, "the unit's start", func() error {
			got := on(a, "cat /var/lib/botnode/starts || true")
			return wait.That(got == strings.Repeat("botnode two words 100%\n", times), "got %q", got)
		})
	}
	on(a, installUnit)
	started(1)
	on(l.Laptop, "ssh admin@a sudo systemctl restart botnode")
	started(2)
	a.PowerOff()
	if err := a.Boot(); err != nil {
		t.Fatal(err)
	}
	started(3)
	const untouched = "! test -e /etc/word && ! test -e /var/lib/botnode && ! systemctl is-active botnode && ! id botnode"
	on(l.Laptop, "ssh root@b '"+untouched+"'")
	if err := a.Wipe(); err != nil {
		t.Fatal(err)
	}
	on(l.Laptop, "ssh root@a '"+untouched+"'")
}
