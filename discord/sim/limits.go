package sim

import (
	"sync"
	"time"
)

// defaultLimits are the limits of buckets that differ from anyLimit. Discord
// publishes none; these are the ones seen on the real API.
var defaultLimits = map[string]Limit{
	"messages.create":  {Requests: 5, Window: 5 * time.Second},
	"messages.edit":    {Requests: 5, Window: 5 * time.Second},
	"messages.delete":  {Requests: 5, Window: time.Second},
	"messages.bulk":    {Requests: 1, Window: time.Second},
	"reactions.modify": {Requests: 1, Window: 250 * time.Millisecond},
	"typing":           {Requests: 5, Window: 5 * time.Second},
	"channels.edit":    {Requests: 5, Window: 15 * time.Second},
	"channels.name":    {Requests: 2, Window: 10 * time.Minute, Fixed: true},
	"channels.topic":   {Requests: 2, Window: 10 * time.Minute, Fixed: true},
	"members.edit":     {Requests: 10, Window: 10 * time.Second},
	"members.roles":    {Requests: 10, Window: 10 * time.Second, Fixed: true},
	"guilds.channels":  {Requests: 10, Window: 10 * time.Second},
	"webhooks.execute": {Requests: 5, Window: 2 * time.Second},
	"gateway.bot":      {Requests: 2, Window: 5 * time.Second},
}

var anyLimit = Limit{Requests: 30, Window: time.Second}

// limits holds the route buckets, the global bucket, and each address's count of invalid requests.
type limits struct {
	opts *Options

	mu      sync.Mutex // guards what follows
	buckets map[string]*bucket
	global  *bucket
	invalid map[string]*bucket
}

func newLimits(o *Options) *limits {
	return &limits{
		opts: o, buckets: map[string]*bucket{}, invalid: map[string]*bucket{},
		global: &bucket{Limit: Limit{Requests: o.GlobalLimit, Window: time.Second, Fixed: true}},
	}
}

func (l *limits) limitOf(name string) Limit {
	lim, own := l.opts.Limits[name]
	if !own && l.opts.NoRouteLimits {
		lim = Limit{Requests: -1}
	} else if !own {
		lim, own = defaultLimits[name]
		if !own {
			lim = anyLimit
		}
	}
	if lim.Requests < 0 {
		lim.Requests = unlimited
		lim.Window = time.Second
	}
	lim.Fixed = lim.Fixed || l.opts.FixedWindows
	return lim
}

// bucketKey returns the route's bucket name plus the top-level resource of the path
// (topics/rate-limits.mdx).
func bucketKey(rt *route, segs []string) string {
	k := rt.bucket
	if len(segs) < 2 {
		return k
	}
	switch segs[0] {
	case "channels", "guilds":
		return k + "/" + segs[1]
	case "webhooks", "interactions":
		if len(segs) > 2 {
			return k + "/" + segs[1] + "/" + segs[2]
		}
		return k + "/" + segs[1]
	}
	return k
}

// bucket returns the bucket with a key, and creates it with the named limit if needed. The lock is held.
func (l *limits) bucket(name, key string) *bucket {
	b := l.buckets[key]
	if b == nil {
		b = &bucket{Limit: l.limitOf(name)}
		l.buckets[key] = b
	}
	return b
}

// take counts a request. It returns the headers of the answer or, if the request
// is over a limit, the 429.
func (l *limits) take(rt *route, segs []string) (header map[string]string, refusal *reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !rt.exempt && l.opts.GlobalLimit > 0 {
		if wait := l.global.take(now); wait > 0 {
			return nil, tooMany("global", wait, nil)
		}
	}
	b := l.bucket(rt.bucket, bucketKey(rt, segs))
	wait := b.take(now)
	header = b.header(now, rt.bucket)
	switch {
	case wait > 0:
		return nil, tooMany("user", wait, header)
	case rt.exempt:
		return nil, nil
	}
	return header, nil
}

// countInvalid counts an invalid request of an address.
func (l *limits) countInvalid(ip string) {
	if l.opts.InvalidLimit < 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.invalid[ip]
	if b == nil {
		b = &bucket{Limit: Limit{Requests: l.opts.InvalidLimit, Window: l.opts.InvalidWindow, Fixed: true}}
		l.invalid[ip] = b
	}
	b.take(time.Now())
}

// banned says whether an address made too many invalid requests. The ban lasts
// until the window ends.
func (l *limits) banned(ip string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.invalid[ip]
	return b != nil && b.left(time.Now()) == 0
}
