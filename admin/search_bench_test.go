package admin

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/cache"
)

// BenchmarkSearch looks for a name that none of a million users has, without the limit of time.
func BenchmarkSearch(b *testing.B) {
	c := cache.New(cache.DefaultPolicies())
	c.Apply(0, 1, "GUILD_CREATE", []byte(guildJSON))
	for i := range 1_000_000 {
		c.Apply(0, 1, "GUILD_MEMBER_ADD", fmt.Appendf(nil, `{"guild_id":%q,"roles":[],"user":{"id":"2%017d",`+
			`"username":"user%d","avatar":"%032x","discriminator":"0","global_name":"User %d"}}`, testGuild, i, i, i, i))
	}
	users, frozen := searched[len(searched)-1], c.Freeze()
	for b.Loop() {
		for _, raw := range frozen.All(cache.Users, cache.Ref{}) {
			if has, _ := users.named(raw, "nobody"); has {
				b.Fatalf("%s matches", raw)
			}
		}
	}
}
