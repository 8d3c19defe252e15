package envfile

import (
	"strings"
	"testing"
)

func TestLocalAddresses(t *testing.T) {
	for value := range strings.SplitSeq("redis://localhost|LOCALHOST|localhost:2333|127.0.1.1|::1|http://[::1]:80/|"+
		"mysql://me:pw@127.0.0.1:3306/bot|host=localhost dbname=bot|Server=localhost;Uid=me|db:1,localhost:2|"+
		"unix:///tmp/redis|redis+unix://me@/tmp/r|/tmp/mysql.sock|mysql://me@/bot?socket=/tmp/m.sock&a=b|"+
		"/var/run/postgresql|postgresql+asyncpg://me@/bot|postgres:///bot|mongodb://%2Ftmp%2Fm.sock/bot|"+
		"redis://:pw@:6379", "|") {
		if !localAddress.MatchString(value) {
			t.Errorf("%s isn't taken for a local address", value)
		}
	}
	for value := range strings.SplitSeq("|0.0.0.0|10.127.0.0|redis://localhost.example.com|"+
		"https://example.com/localhost|sqlite:///bot.db|postgres://me@db/bot|"+
		"http://[fd00::1]/|wss://web.socket/|/srv/run/x|unix|127.5", "|") {
		if localAddress.MatchString(value) {
			t.Errorf("%s is taken for a local address", value)
		}
	}
}
