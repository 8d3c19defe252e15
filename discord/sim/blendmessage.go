package sim

import (
	"fmt"
	"strconv"
	"time"
)

// render returns a message with the fields that Discord sends. edited is the JSON value of edited_timestamp.
func (b *blend) render(m chat, content, edited string) raw {
	d := newDice(uint64(m.id)) // seeded by the id, so that an edit keeps the other fields
	author, _ := b.world.user(m.user)
	kind := 0
	mentions := raw("[]")
	reference := ""
	if to := m.guild.members.pick(d.Rand); to != 0 && d.chance(15) {
		const messageReply = 19
		user, _ := b.world.user(to)
		kind = messageReply
		mentions = joinArray([]raw{splice(user, "member", m.guild.partialMember(to))})
		reference = replyTo(d, m, user)
	}
	return fmt.Appendf(nil, `{"type":%d,"tts":false,"timestamp":"%s",%s"pinned":false,"nonce":"%d","mentions":%s,`+
		`"mention_roles":[],"mention_everyone":false,"member":%s,"id":"%d","flags":0,"embeds":[%s],`+
		`"edited_timestamp":%s,"content":"%s","components":[],"channel_type":0,"channel_id":"%d","author":%s,`+
		`"attachments":[%s],"guild_id":"%d"}`,
		kind, ts(m.at), reference, m.id>>22<<22-ID(d.IntN(500))<<22, mentions, m.guild.partialMember(m.user), m.id,
		someEmbed(d), edited, content, m.channel, author, someAttachment(d, m), m.guild.id)
}

// replyTo returns the JSON fields that make m a reply to an earlier message of author. They end with a comma.
func replyTo(d dice, m chat, author raw) string {
	id := m.id - ID(d.between(1000, 600_000))<<22
	return fmt.Sprintf(`"referenced_message":{"type":0,"tts":false,"timestamp":"%s","pinned":false,"mentions":[],`+
		`"mention_roles":[],"mention_everyone":false,"id":"%d","flags":0,"embeds":[],"edited_timestamp":null,`+
		`"content":"%s","components":[],"channel_id":"%d","author":%s,"attachments":[]},`+
		`"message_reference":{"type":0,"message_id":"%d","guild_id":"%d","channel_id":"%d"},`,
		ts(time.UnixMilli(int64(id>>22)+epochMS)), id, d.text(2, 120), m.channel, author, id, m.guild.id, m.channel)
}

// someEmbed is the preview of a link in one of ten cases, else nothing.
func someEmbed(d dice) string {
	if !d.chance(10) {
		return ""
	}
	image := d.hash()
	return fmt.Sprintf(`{"url":"https://example.com/%s","type":"link","title":"%s","thumbnail":{"width":1280,`+
		`"url":"https://example.com/%s.jpg","proxy_url":"https://example.net/external/%s/%s.jpg","height":720},`+
		`"description":"%s"}`, d.name(), d.text(20, 70), image, d.hash(), image, d.text(60, 300))
}

// someAttachment is an image in one of ten cases, else nothing.
func someAttachment(d dice, m chat) string {
	if !d.chance(10) {
		return ""
	}
	id := m.id - ID(d.between(1, 900))<<22
	name := d.name() + ".png"
	path := "/attachments/" + m.channel.String() + "/" + id.String() + "/" + name + "?ex=" +
		strconv.FormatInt(m.at.Unix(), 16) + "&hm=" + d.hash() + d.hash()
	return fmt.Sprintf(`{"width":%d,"url":"https://example.com%s","size":%d,"proxy_url":"https://example.net%s",`+
		`"id":"%d","height":%d,"filename":"%s","content_type":"image/png"}`,
		d.between(200, 2000), path, d.IntN(1<<22), path, id, d.between(200, 2000), name)
}
