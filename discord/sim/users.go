package sim

import (
	"bytes"
	"fmt"
)

// users derives each user from a number, so that none has to be stored.
type users interface {
	id(number int64) ID
	// number is the inverse of id. For an id that is no user's, id(number) differs from it.
	number(id ID) int64
	// render is a user object (resources/user.mdx).
	render(id ID, number int64) raw
}

// noDecorations has the fields of a user who has bought nothing and shows no guild's tag.
const noDecorations = `"avatar_decoration_data":null,"collectibles":null,"display_name_styles":null,` +
	`"primary_guild":null,"clan":null`

// plainUsers have ids that lie close together, and their numbers as names.
type plainUsers struct{}

func (plainUsers) id(number int64) ID { return ID(userMS<<22 + number*userStep) }

func (plainUsers) number(id ID) int64 { return (int64(id) - userMS<<22) / userStep }

func (plainUsers) render(id ID, number int64) raw {
	if id == BotID {
		return botUser
	}
	return fmt.Appendf(nil, `{"id":"%d","username":"user%d","global_name":"User %d","avatar":"%016x%016x",`+
		`"discriminator":"0","public_flags":%d,`+noDecorations+`}`,
		id, number, number, uint64(number)*0x9e3779b97f4a7c15, uint64(number)*0xbf58476d1ce4e5b9, (number%3)*64)
}

// botUser is the bot's user object as others see it. The bot is the only bot.
var botUser = raw(`{"id":"` + BotID.String() + `","username":"simbot","global_name":null,"avatar":null,` +
	`"discriminator":"0001","public_flags":0,` + noDecorations + `,"bot":true}`)

// applicationOwner is the user object of OwnerID.
var applicationOwner = raw(`{"id":"` + OwnerID.String() + `","username":"owner","global_name":"Owner","avatar":null,` +
	`"discriminator":"0","public_flags":0,` + noDecorations + `}`)

// withUserFlags gives each user in a response the field "flags", which the gateway's users lack. Only users have
// public_flags, and the pattern can't match inside a string, whose quotes are escaped.
func withUserFlags(response []byte) []byte {
	return bytes.ReplaceAll(response, []byte(`,"public_flags":`), []byte(`,"flags":0,"public_flags":`))
}

// variedUsers have ids from ten years, and names and hashes that don't repeat.
type variedUsers struct{}

func (variedUsers) id(number int64) ID { return scatteredID(uint64(number)) }

func (variedUsers) number(id ID) int64 { return int64(unscatter(uint64(id) >> 22)) }

func (variedUsers) render(id ID, _ int64) raw {
	if id == BotID {
		return botUser
	}
	d := newDice(uint64(id))
	decoration := "null"
	tag := "null"
	if d.chance(8) {
		decoration = fmt.Sprintf(`{"sku_id":"%d","expires_at":null,"asset":"a_%s"}`, d.id(), d.hash())
	}
	if d.chance(12) {
		tag = fmt.Sprintf(`{"tag":"%.4s","identity_guild_id":"%d","identity_enabled":true,"badge":"%s"}`,
			d.name(), d.id(), d.hash())
	}
	return fmt.Appendf(nil, `{"username":"%s%d","public_flags":%d,"primary_guild":%s,"id":"%d","global_name":%s,`+
		`"display_name_styles":null,"discriminator":"0","collectibles":null,"clan":%s,"avatar_decoration_data":%s,`+
		`"avatar":%s}`,
		d.name(), d.IntN(10_000), d.IntN(3)*64, tag, id, d.orNull(80, d.name()), tag, decoration,
		d.orNull(85, d.hash()))
}
