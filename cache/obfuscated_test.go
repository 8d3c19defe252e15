package cache

import "testing"

func TestObfuscatedChannelKeepsNothing(t *testing.T) {
	const (
		hidden = `{"id":"201","type":0,"name":"___hidden___","flags":131072,"permission_overwrites":[{"id":"100"}]`
		shown  = `{"id":"201","type":0,"name":"general"`
		guild  = `,"guild_id":"100"}`
	)
	start := func(e Effects) *Cache {
		c := filled(everything())
		c.Follow(e)
		c.Apply(0, 1, "CHANNEL_UPDATE", []byte(`{"id":"201","topic":"secret"`+guild))
		return c
	}
	channel := func(c *Cache) []byte {
		raw, _ := c.Channel(201)
		return raw
	}
	c := start(Effects{Obfuscation: true})
	c.Apply(0, 1, "CHANNEL_UPDATE", []byte(hidden+guild))
	check(t, c)
	same(t, "hidden", channel(c), hidden+"}")
	_, thread := c.Channel(301)
	if _, message := c.Message(201, 60); thread || message {
		t.Errorf("its thread is cached: %v; its message: %v", thread, message)
	}
	c.Apply(0, 1, "CHANNEL_UPDATE", []byte(shown+guild))
	same(t, "shown again", channel(c), shown+"}")

	c = start(Effects{Obfuscation: true})
	c.Apply(0, 1, "GUILD_CREATE", []byte(`{"id":"100","channels":[`+hidden+`}]}`))
	same(t, "hidden between two sessions", channel(c), hidden+`,"last_message_id":"60"}`)

	c = start(Effects{})
	c.Apply(0, 1, "CHANNEL_UPDATE", []byte(hidden+guild))
	same(t, "under older rules", channel(c),
		`{"id":"201","type":0,"name":"___hidden___","last_message_id":"60","topic":"secret","flags":131072,`+
			`"permission_overwrites":[{"id":"100"}]}`)
}
