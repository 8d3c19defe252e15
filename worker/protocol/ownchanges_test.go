package protocol

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/lookahead"
)

// commitAll commits events of the form "TYPE FIELDS", which have single quotes for double ones.
func (r *rig) commitAll(texts ...string) {
	for _, text := range texts {
		name, fields, _ := strings.Cut(strings.ReplaceAll(text, "'", `"`), " ")
		r.commitWith(name, r.now, fields+",")
	}
}

const (
	memberChats   = "MESSAGE_CREATE 'author':{'id':'5'},'member':{'roles':[]}"
	memberChanges = "GUILD_MEMBER_UPDATE 'user':{'id':'5'},'roles':['2']"
	memberLeaves  = "GUILD_MEMBER_REMOVE 'user':{'id':'5'}"
	reacts        = "MESSAGE_REACTION_ADD 'message_id':'9','user_id':'5'"
	roleIsMade    = "GUILD_ROLE_CREATE 'role':{'id':'2'}"
)

// write has Discord accept a request of the program.
func (p *program) write(path string) {
	w, _ := lookahead.ParseWrite(http.MethodPatch, path)
	p.copy.AwaitChange(w, nil)
	p.run(0)
}

// describeQueue empties the connection's queue, and returns what the add-on is to do with which event. The first event
// of the test has the number 1.
func (p *program) describeQueue(before uint64) string {
	var words []string
	items, _ := p.copy.connections.streams[0].Take()
	for _, it := range items {
		var read struct {
			Mode string
			Run  []uint64
		}
		if it.Tag != nil && json.Unmarshal(it.Tag, &read) == nil {
			words = append(words, fmt.Sprint(read.Mode, it.Pos-before))
		} else if it.Entry != nil && json.Unmarshal(it.Raw, &read) == nil && read.Run != nil {
			words = append(words, fmt.Sprint("call", read.Run[0]-before))
		}
	}
	return strings.Join(words, " ")
}

func TestWhichChangesOvertakeABacklog(t *testing.T) {
	const ofMember, ofRoles = "/guilds/1/members/5", "/guilds/1/roles"
	const roleIsDeleted = "GUILD_ROLE_DELETE 'role_id':'2'"
	for _, tt := range []struct {
		path         string
		events       []string
		ahead, later string
	}{
		{ofMember, []string{memberChats, roleIsMade, memberChanges}, "hold2 hold3", "run1 call2 call3"},
		{ofRoles, []string{memberChanges, roleIsMade, roleIsDeleted}, "hold2", "run1 call2 run3"},
		{ofRoles + "/2", []string{roleIsMade, roleIsDeleted}, "hold1 hold2", "call1 call2"},
		{ofMember, []string{memberChanges, memberLeaves}, "hold1 hold2", "call1 call2"},
		{ofMember, []string{memberChats, memberLeaves, memberChanges}, "", "run1 run2 run3"},
		{ofRoles, []string{"GUILD_UPDATE 'roles':[]", roleIsMade}, "hold2", "run1 mute2 call2"},
		{ofMember, []string{memberChats, memberLeaves, "VOICE_STATE_UPDATE 'user_id':'5'"}, "", "run1 run2 run3"},
		{"/guilds/9/roles", []string{roleIsMade}, "", "run1"},
	} {
		for _, eventIsLate := range []bool{false, true} {
			r := newOutage(link.Settings{LoadTimeoutMS: 30_000})
			p := r.login(link.Message{Busy: true}, 0)
			before := p.copy.cursor.read
			if eventIsLate {
				p.write(tt.path)
			}
			r.commitAll(tt.events...)
			if !eventIsLate {
				p.write(tt.path)
			}
			r.run(0)
			ahead := p.describeQueue(before)
			p.copy.Handle(nil, link.Message{Op: link.OpReady, Shards: []int{0}})
			r.run(0)
			if later := p.describeQueue(before); ahead != tt.ahead || later != tt.later {
				t.Errorf("%s, %q: %q, and then %q", tt.path, tt.events, ahead, later)
			}
		}
	}
}

func TestResponseWaitsUntilTheProgramHasReadTheChange(t *testing.T) {
	r := newOutage(link.Settings{})
	p := r.login(link.Message{}, 0)
	want := func(responses int, when string) {
		t.Helper()
		if r.responses != responses {
			t.Fatalf("%d responses %s", r.responses, when)
		}
	}
	r.commitAll(memberChats)
	p.write("/guilds/1/members/5")
	want(1, "to a write without an event")

	r.commitAll(memberChanges)
	p.write("/guilds/1/members/5")
	want(1, "before the program has read the event")
	p.read()
	r.run(0)
	want(2, "after that")

	r.commitAll(memberChanges)
	p.write("/guilds/1/members/5")
	r.run(longestChangeWait)
	want(3, "to a program that is blocked")
}
