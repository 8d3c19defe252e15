package sim

// speakerNumber is the number of the member who is on the stage, in a guild that has so many. Tests mostly act as the
// first members or as the last, and expect them to be in no voice channel.
const speakerNumber = 13

// addOneOfEach gives a new guild one object of each kind that the options have no number for. It runs last, so that
// these objects follow the others in each list and by their ids.
func (w *world) addOneOfEach(g *guild) {
	id := idsAfter(g.moderators)
	addChannel := func(kind int, name string, fields obj) ID {
		channel := id()
		g.channels.put(channel, with(channelObject(channel, kind, name, len(g.channels.keys)), fields))
		w.owner[channel] = g
		return channel
	}
	category := addChannel(channelCategory, "category", nil)
	addChannel(channelAnnouncement, "announcements", obj{"parent_id": category})
	addChannel(channelForum, "forum", obj{"parent_id": category, "available_tags": []obj{
		{"id": id(), "name": "tag", "moderated": false, "emoji_id": nil, "emoji_name": "🔧", "color": nil},
	}})
	stage := addChannel(channelStage, "stage", obj{"parent_id": category})

	addObject := func(f *feature, fields obj) {
		object := id()
		f.table(g).put(object, with(f.fresh(object, g.owner), fields))
	}
	addObject(stages, obj{"channel_id": stage})
	addObject(stickers, nil)
	addObject(sounds, nil)
	addObject(scheduledEvents, obj{"entity_metadata": obj{"location": "the park"}})

	// In a role's tags, null means true.
	g.boosters = id()
	g.roles.put(g.boosters, with(roleObject(g.boosters, "boosters", 1), obj{
		"permissions": Permissions(0), "managed": true, "tags": obj{"premium_subscriber": nil},
	}))

	if g.members.n > speakerNumber {
		user := g.members.id(speakerNumber)
		g.voice[user] = voiceObject(user, stage, voiceSession(user), false, false)
	}
}
