package filekind

import "testing"

func TestMayBeStateOutside(t *testing.T) {
	for path, want := range map[string]bool{
		"/srv/data/bot.db": true, "/home/a/.local/share/bot/xp.json": true, "/home/a/.bot.json": true,
		"/var/log/bot/audit.json": false, "/home/a/.cache/fonts/a": false, "/home/a/.pm2/pm2.log": false,
		"/opt/node_modules/a/a.json": false, "/var/tmp/a.json": false, "/srv/.env": false,
	} {
		if got := MayBeStateOutside(path); got != want {
			t.Errorf("%s: %v", path, got)
		}
	}
}
