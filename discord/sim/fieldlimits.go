package sim

import "time"

// limitedFields are the fields of a channel or thread that have a rate limit of their own, on top of the route's bucket
// (api-docs#2190). Options.Limits knows these limits as "channels.name" and "channels.topic".
var limitedFields = []string{"name", "topic"}

// takeFields counts the changes that an edit makes to a channel's limited fields. If one of them is over its limit, it
// counts none, and returns the 429. Only its Retry-After tells of that limit: the other headers are the route's.
func (l *limits) takeFields(channel ID, before, edit obj) *reply {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	var changed []*bucket
	for _, field := range limitedFields {
		value, isSet := edit[field]
		if !isSet || string(encode(value)) == string(encode(before[field])) {
			continue
		}
		name := "channels." + field
		b := l.bucket(name, name+"/"+channel.String())
		if b.left(now) == 0 {
			return tooMany("user", b.take(now), nil)
		}
		changed = append(changed, b)
	}
	for _, b := range changed {
		b.take(now)
	}
	return nil
}
