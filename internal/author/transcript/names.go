package transcript

import (
	"encoding/json"

	"github.com/botnode/botnode/discord/sim"
)

// ChannelName returns "#name" for a channel or a thread, or "#id" if it has been deleted.
func ChannelName(d *sim.Server, channel sim.ID) string {
	guild, _ := d.ChannelGuild(channel)
	truth, _ := d.Truth(guild)
	object := truth.Channels[channel]
	if object == nil {
		object = truth.Threads[channel]
	}
	c := struct{ Name string }{channel.String()}
	_ = json.Unmarshal(object, &c) // without an object the id stays
	return "#" + c.Name
}

// UserName returns a user's name.
func UserName(d *sim.Server, user sim.ID) string {
	u := struct{ Username string }{user.String()}
	_ = json.Unmarshal(d.User(user), &u) // without an object the id stays
	return u.Username
}

// Where names the location of what was shown, for [Shown].
func Where(d *sim.Server, s sim.Shown) string {
	if s.Recipient != 0 {
		return " to @" + UserName(d, s.Recipient)
	}
	return " in " + ChannelName(d, s.Channel)
}
