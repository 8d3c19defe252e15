package sim

import (
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/zeebo/xxh3"
)

// unlimited is the limit that headers show for a bucket without one. No client reaches it.
const unlimited = 1 << 20

// bucket is the state of one rate limit.
type bucket struct {
	Limit
	// whole is the time at which all slots are free again. With a fixed window, requests don't change that time.
	whole time.Time
	used  int // slots taken; fixed windows only
}

// each is the refill time of one slot.
func (b *bucket) each() time.Duration { return b.Window / time.Duration(b.Requests) }

// take takes a slot or, if none is free, returns how long it is until one is.
func (b *bucket) take(now time.Time) time.Duration {
	again := !now.Before(b.whole)
	if b.Fixed {
		if again {
			b.whole = now.Add(b.Window)
			b.used = 0
		}
		if b.used == b.Requests {
			return b.whole.Sub(now)
		}
		b.used++
		return 0
	}
	if again {
		b.whole = now
	}
	next := b.whole.Add(b.each())
	if wait := next.Sub(now) - b.Window; wait > 0 {
		return wait
	}
	b.whole = next
	return 0
}

// left is the number of free slots.
func (b *bucket) left(now time.Time) int {
	switch {
	case !now.Before(b.whole):
		return b.Requests
	case b.Fixed:
		return b.Requests - b.used
	}
	return int((b.Window - b.whole.Sub(now)) / b.each())
}

// header returns the bucket's rate limit headers (topics/rate-limits.mdx, "Header Format").
func (b *bucket) header(now time.Time, name string) map[string]string {
	hash := xxh3.HashString128(name)
	return map[string]string{
		"X-RateLimit-Limit":       strconv.Itoa(b.Requests),
		"X-RateLimit-Remaining":   strconv.Itoa(b.left(now)),
		"X-RateLimit-Reset":       seconds(time.Duration(b.whole.UnixNano())),
		"X-RateLimit-Reset-After": seconds(b.whole.Sub(now)),
		"X-RateLimit-Bucket":      fmt.Sprintf("%016x%016x", hash.Hi, hash.Lo),
	}
}

// upMillis returns d in seconds, at Discord's precision of a millisecond. It rounds up, so that a
// client that waits this long isn't early.
func upMillis(d time.Duration) float64 {
	return float64((d+time.Millisecond-1)/time.Millisecond) / 1000
}

func seconds(d time.Duration) string { return strconv.FormatFloat(upMillis(d), 'f', 3, 64) }

// tooMany returns a 429 with its bucket's headers, if any. The headers say when the bucket is full
// again, while wait is the time until the next request is allowed (topics/rate-limits.mdx,
// "Exceeding A Rate Limit").
func tooMany(scope string, wait time.Duration, header map[string]string) *reply {
	if header == nil {
		header = map[string]string{}
	}
	header["Retry-After"] = strconv.Itoa(int(math.Ceil(wait.Seconds())))
	header["X-RateLimit-Scope"] = scope
	header["Via"] = "1.1 google"
	message := "You are being rate limited."
	switch scope {
	case "global":
		header["X-RateLimit-Global"] = "true"
	case "shared":
		message = "The resource is being rate limited."
	}
	body := obj{"message": message, "retry_after": upMillis(wait), "global": scope == "global"}
	return &reply{status: http.StatusTooManyRequests, scope: scope, header: header, body: body}
}
