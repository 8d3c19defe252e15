package botnode

import (
	"errors"
	"fmt"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
)

// These tests cover what the comparison with the simulator doesn't (discord/sim, TestCacheAgreesOnRights).

const (
	basicRights = dgo.PermissionViewChannel | dgo.PermissionSendMessages | dgo.PermissionConnect | dgo.PermissionSpeak
	modRights   = dgo.PermissionBanMembers | dgo.PermissionManageChannels
)

// rightsView caches a guild with a voice channel that nobody may join (202), and one that the bot can't view (203).
func rightsView(p cache.Policies) *Cache {
	c := cache.New(p)
	c.Apply(0, 1, "READY", []byte(`{"user":{"id":"9"},"guilds":[{"id":"100"}]}`))
	c.Apply(0, 1, "GUILD_CREATE", fmt.Appendf(nil, `{"id":"100","owner_id":"1",
		"roles":[{"id":"100","position":0,"permissions":"%d"},{"id":"401","position":0,"permissions":"%d"}],
		"members":[{"user":{"id":"9"},"roles":["401"]},{"user":{"id":"2"},"roles":["401"]}],
		"channels":[{"id":"202","type":2,"permission_overwrites":[{"id":"100","type":0,"allow":"0","deny":"%d"}]},
			{"id":"203","type":0,"flags":131072}]}`, basicRights, modRights, dgo.PermissionConnect))
	return CacheOf(c)
}

func memberWith(user snowflake.ID, roles ...snowflake.ID) dgo.Member {
	return dgo.Member{GuildID: 100, User: dgo.User{ID: user}, RoleIDs: roles}
}

func TestCachePermissions(t *testing.T) {
	t.Parallel()
	v := rightsView(cache.DefaultPolicies())
	muted := memberWith(2, 401)
	muted.CommunicationDisabledUntil = new(time.Now().Add(24 * time.Hour))
	for name, tc := range map[string]struct {
		member  dgo.Member
		channel snowflake.ID
		want    dgo.Permissions
		err     error
	}{
		"in the guild":              {member: memberWith(3, 401), want: basicRights | modRights},
		"not by the cached member":  {member: memberWith(2), want: basicRights},
		"with a deleted role":       {member: memberWith(2, 499), want: basicRights},
		"timed out":                 {member: muted, want: dgo.PermissionViewChannel},
		"the bot in a hidden one":   {member: memberWith(9, 401), channel: 203},
		"another in a hidden one":   {member: memberWith(2), channel: 203, err: ErrNotCached},
		"the owner in an unknown":   {member: memberWith(1), channel: 299, err: ErrNotCached},
		"in a guild that is absent": {member: dgo.Member{GuildID: 5}, err: ErrNotCached},
		"without connecting": {
			member: memberWith(2, 401), channel: 202,
			want: dgo.PermissionViewChannel | dgo.PermissionSendMessages | dgo.PermissionBanMembers,
		},
	} {
		if got, err := v.Permissions(tc.member, tc.channel); got != tc.want || !errors.Is(err, tc.err) {
			t.Errorf("%s: %v, %v; want %v, %v", name, got, err, tc.want, tc.err)
		}
	}
	if got, err := v.Permissions(memberWith(1), 202); err != nil || !got.Has(dgo.PermissionsAll) {
		t.Errorf("the owner: %v, %v", got, err)
	}
}

func TestAnyRoleOutranksEveryone(t *testing.T) {
	t.Parallel()
	v := rightsView(cache.DefaultPolicies())
	self, err := v.SelfMember(100)
	if err != nil {
		t.Fatal(err)
	}
	if ok, err := v.Outranks(self, memberWith(3)); !ok || err != nil {
		t.Errorf("a role at position 0: %v, %v", ok, err)
	}
	if ok, err := v.Outranks(self, dgo.Member{}); ok || err == nil {
		t.Errorf("a member without a guild: %v, %v", ok, err)
	}
}

// TestRanksNeedAllRoles: a member whose highest role the cache has dropped must not seem lower than it is.
func TestRanksNeedAllRoles(t *testing.T) {
	t.Parallel()
	onlyEveryone, err := cache.ParseFilter("id == 100")
	if err != nil {
		t.Fatal(err)
	}
	for want, policy := range map[error]cache.Policy{
		ErrCacheOff: {Mode: cache.Off}, ErrNotCached: {Mode: cache.On, Filter: onlyEveryone},
	} {
		p := cache.DefaultPolicies()
		p[cache.Roles] = policy
		if ok, err := rightsView(p).Outranks(memberWith(1), memberWith(2, 401)); ok || !errors.Is(err, want) {
			t.Errorf("%v, %v; want %v", ok, err, want)
		}
	}
}
