package payload

import (
	"encoding/json"
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
)

// Unmarshal decodes an object that comes without its event, and completes it as Decode would. guild is the object's
// guild; messages, users and guilds ignore it. The error may quote the object.
//
// If into points to a type that isn't disgo's, Unmarshal is json.Unmarshal.
func Unmarshal(raw []byte, into any, guild snowflake.ID) (err error) {
	switch o := into.(type) {
	case *dgo.GuildChannel:
		*o, err = guildChannel(raw)
	case *dgo.Role:
		err = json.Unmarshal(rewritten(raw), o)
	default:
		err = json.Unmarshal(raw, o)
	}
	if err != nil {
		return err
	}
	switch o := into.(type) {
	case *dgo.Message:
		fillMessage(o)
	case *[]dgo.Message:
		for i := range *o {
			fillMessage(&(*o)[i])
		}
	case *[]dgo.Emoji:
		setGuilds(*o, guild)
	case *[]dgo.Sticker:
		setGuilds(*o, guild)
	default:
		setGuild(o, guild)
	}
	return nil
}

func guildChannel(raw []byte) (dgo.GuildChannel, error) {
	var decoded dgo.UnmarshalChannel
	if err := json.Unmarshal(raw, &decoded); err != nil {
		return nil, err
	}
	channel, ok := decoded.Channel.(dgo.GuildChannel)
	if !ok {
		return nil, fmt.Errorf("%T is not a guild's channel", decoded.Channel)
	}
	return channel, nil
}

// Result returns what disgo's REST client is to decode a response into, so that into gets it with the mends of Decode.
func Result(into any) any {
	switch into.(type) {
	case **dgo.Role, *[]dgo.Role, **dgo.RestGuild, **dgo.Invite, *[]dgo.ExtendedInvite, *[]dgo.Integration:
		return &result{into}
	}
	return into
}

// result is a response of a type that disgo misreads.
type result struct{ into any }

// UnmarshalJSON implements json.Unmarshaler.
func (r *result) UnmarshalJSON(raw []byte) error {
	raw = rewritten(raw)
	if list, ok := r.into.(*[]dgo.Integration); ok {
		return integrations(raw, list)
	}
	err := json.Unmarshal(raw, r.into)
	if guild, ok := r.into.(**dgo.RestGuild); ok && *guild != nil {
		fillRestGuild(*guild)
	}
	return err
}

// integrations decodes a list of interfaces, which encoding/json can't.
func integrations(raw []byte, into *[]dgo.Integration) error {
	var list []dgo.UnmarshalIntegration
	if err := json.Unmarshal(raw, &list); err != nil {
		return err
	}
	for _, decoded := range list {
		*into = append(*into, decoded.Integration)
	}
	return nil
}
