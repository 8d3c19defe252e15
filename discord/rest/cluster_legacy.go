package rest

import (
	"encoding/binary"
	"time"
)

// This file answers the limiters of nodes that still run botnode's first release. In that release no leader counted for
// all: each node kept some of the buckets. The code here does just enough that none of their requests waits forever. It
// can be removed once no such node can be in a cluster.

const (
	// oldPatience is how long this node waits before it tells an old limiter that it doesn't keep the bucket. The old
	// limiter asks again for a second, and then counts its requests by itself.
	oldPatience = 200 * time.Millisecond
	// oldPace is the least time between two grants to old limiters for one resource.
	oldPace = time.Second
)

// AnswerOld answers a message from a limiter of the first release. A non-nil result is a message that the
// caller must send to that limiter: this node is up, and takes its share of the global limit.
func (c *Cluster) AnswerOld(msg []byte, reply func([]byte, error)) []byte {
	const (
		acquire, tell, lane = 1, 2, 3 // kinds of messages
		inform              = 3       // the tell that is sent when the nodes change
		granted, moved      = 0, 2    // kinds of answers
	)
	if len(msg) == 0 {
		reply(nil, errMessage)
		return nil
	}
	switch msg[0] {
	case acquire, lane:
		if view, resource := parseOldRequest(msg[1:]); msg[0] == acquire && c.allowOld(resource) {
			reply(append([]byte{granted}, view...), nil)
			return nil
		}
		time.AfterFunc(oldPatience, func() { reply(append([]byte{moved, 0}, make([]byte, 8)...), nil) })
	case tell:
		reply([]byte{granted}, nil)
		if _, n := binary.Uvarint(msg[1:]); n > 0 && len(msg) > 1+n && msg[1+n] == inform {
			return c.informOld()
		}
	default:
		reply(nil, errMessage)
	}
	return nil
}

// parseOldRequest parses an old limiter's request for a slot. It returns the sender's view of the cluster, which a
// grant has to repeat, and the resource that it asks for. The resource is "" if the request can't be read.
func parseOldRequest(b []byte) (view []byte, resource string) {
	_, n := binary.Uvarint(b)
	if n <= 0 || len(b) < n+8 {
		return nil, ""
	}
	view = b[:n+8]
	b = b[n+8:]
	for range 3 { // skip the request's number, age and patience
		_, n := binary.Uvarint(b)
		b = b[max(n, 0):]
	}
	return view, string(b) // the route is in it, too
}

// allowOld grants a request, unless one for the same resource was granted within oldPace.
func (c *Cluster) allowOld(resource string) bool {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	now := time.Now()
	if resource == "" || now.Sub(c.oldGrants[resource]) < oldPace {
		return false
	}
	if c.oldGrants == nil || len(c.oldGrants) >= maxRoutes {
		c.oldGrants = map[string]time.Time{}
	}
	c.oldGrants[resource] = now
	return true
}

// informOld returns a message in the old format that says how many slots of the global limit this node takes, for each
// identity.
func (c *Cluster) informOld() []byte {
	c.local.mu.Lock()
	share := uint64(c.share())
	c.local.mu.Unlock()
	b := binary.AppendUvarint([]byte{2}, uint64(time.Now().UnixNano())) // rises across processes
	b = append(b, 3, 0)                                                 // an inform with an empty view
	b = append(b, make([]byte, 8)...)
	b = binary.AppendUvarint(b, uint64((10 * time.Minute).Microseconds())) // time since the last death
	b = append(b, 0, byte(identities))
	for i := range identities {
		b = append(b, byte(i), 1)
		b = binary.AppendUvarint(binary.AppendUvarint(b, share), share)
	}
	return append(b, 0, 0, 0, 0, 0, 0) // no buckets, requests, losses or questions
}
