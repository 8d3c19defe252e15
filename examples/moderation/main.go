// Command moderation is a moderation bot: /warn counts warnings in the replicated store, a member's
// third warning brings a time-out, /warnings lists them, and /timeout and /kick do what they say.
//
// The count is exact even if a node dies, because it commits with the handler's acknowledgement.
// The requests to Discord are idempotent, so a repeat after a death changes nothing: a time-out's
// end is derived from the command's time, and kicking a member who is gone is not an error.
package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/omit"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

const (
	tolerance  = 3            // warnings until a member is timed out
	penalty    = time.Hour    // for how long
	longest    = 28 * 24 * 60 // minutes of a time-out that Discord allows
	maxMessage = 2000         // characters
)

const refused = "I can't: I need the permission, and a role above theirs."

func main() { botnode.Main(newBot()) }

func newBot() *botnode.Bot {
	b := botnode.New()
	b.AllowedMentions = &discord.AllowedMentions{} // a reason pings nobody
	b.Command(command("warn", "Warn a member", discord.PermissionModerateMembers, discord.ApplicationCommandOptionString{
		Name: "reason", Description: "What for", Required: true, MaxLength: new(500),
	}), guarded(warn))
	b.Command(command("warnings", "List a member's warnings", discord.PermissionModerateMembers), guarded(warnings))
	b.Command(command("timeout", "Silence a member", discord.PermissionModerateMembers, discord.ApplicationCommandOptionInt{
		Name: "minutes", Description: "For how long", Required: true, MinValue: new(1),
		MaxValue: new(longest),
	}), guarded(timeout))
	b.Command(command("kick", "Remove a member", discord.PermissionKickMembers), guarded(kick))
	return b
}

// command defines a command about a member, for those with a permission.
func command(name, text string, need discord.Permissions, more ...discord.ApplicationCommandOption) discord.SlashCommandCreate {
	return discord.SlashCommandCreate{
		Name: name, Description: text, Contexts: []discord.InteractionContextType{discord.InteractionContextTypeGuild},
		DefaultMemberPermissions: omit.NewPtr(need),
		Options: append([]discord.ApplicationCommandOption{
			discord.ApplicationCommandOptionUser{Name: "user", Description: "Whom", Required: true},
		}, more...),
	}
}

// target is the member that a command is about.
type target struct {
	guild snowflake.ID
	user  discord.User
}

// count is the key of a member's number of warnings. reasons is the prefix of the keys of their
// reasons, which sort in order.
func (t target) count() string   { return fmt.Sprintf("warnings/%d/%d", t.guild, t.user.ID) }
func (t target) reasons() string { return fmt.Sprintf("reasons/%d/%d/", t.guild, t.user.ID) }

func warn(i *botnode.Interaction, t target) error {
	reason := i.Options().String("reason")
	n, err := i.KV().Increment(t.count(), 1)
	if err != nil {
		return err
	}
	if err := i.KV().Put(fmt.Sprintf("%s%06d", t.reasons(), n), []byte(reason)); err != nil {
		return err
	}
	answer := fmt.Sprintf("%s has warning %d: %s", t.user.Username, n, reason)
	if n%tolerance == 0 {
		switch err := t.silence(i, penalty); {
		case err == nil:
			answer += fmt.Sprintf("; silenced for %v", penalty)
		case botnode.Refused(err): // the warning counts all the same
			answer += "; I may not silence them"
		default:
			return err
		}
	}
	return i.Announce(answer) // sent after the commit, so it shows the stored number
}

func warnings(i *botnode.Interaction, t target) error {
	var list []string
	for _, reason := range i.KV().List(t.reasons()) {
		list = append(list, fmt.Sprintf("%d. %s", len(list)+1, reason))
	}
	if len(list) == 0 {
		list = []string{t.user.Username + " has no warnings"}
	}
	return i.RespondEphemeral(newest(list))
}

// newest joins as many of the last lines as fit into a message.
func newest(lines []string) string {
	size := 0
	for n, line := range slices.Backward(lines) {
		if size += utf8.RuneCountInString(line) + 1; size > maxMessage {
			return strings.Join(lines[n+1:], "\n")
		}
	}
	return strings.Join(lines, "\n")
}

func timeout(i *botnode.Interaction, t target) error {
	long := time.Duration(i.Options().Int("minutes")) * time.Minute
	err := t.silence(i, long)
	if botnode.Refused(err) {
		return i.RespondEphemeral(refused)
	}
	if err != nil {
		return err
	}
	return i.Reply(fmt.Sprintf("%s is silenced for %v", t.user.Username, long))
}

// silence times a member out, from the moment of the command on: a repeat of the
// handler sets the same end.
func (t target) silence(i *botnode.Interaction, long time.Duration) error {
	api, err := i.REST()
	if err != nil {
		return err
	}
	_, err = api.UpdateMember(t.guild, t.user.ID, discord.MemberUpdate{
		CommunicationDisabledUntil: omit.NewPtr(i.ID().Time().Add(long)),
	})
	return err
}

func kick(i *botnode.Interaction, t target) error {
	api, err := i.REST()
	if err != nil {
		return err
	}
	switch err := api.RemoveMember(t.guild, t.user.ID); {
	case err == nil, rest.IsJSONErrorCode(err, rest.JSONErrorCodeUnknownMember): // an earlier attempt may have done it
		return i.Reply(t.user.Username + " is gone")
	case botnode.Refused(err):
		return i.RespondEphemeral(refused)
	default:
		return err
	}
}
