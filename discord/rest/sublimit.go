package rest

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"
	"github.com/zeebo/xxh3"
)

// A sublimit is a limit that Discord applies to some of a bucket's requests, such as those that rename a channel
// (api-docs#2190). No header announces it, and its 429 doesn't say which requests it is about.

// maxEditScanned bounds the bytes of a body in which editedFields looks for names.
const maxEditScanned = 64 << 10

// isSublimit is true for a 429 that the bucket's counts don't explain.
func (a Answer) isSublimit() bool {
	if a.Status != http.StatusTooManyRequests {
		return false
	}
	return a.Bucket == "" || a.Remaining > 0 || a.outlastsBucket()
}

// outlastsBucket reports whether a 429 asks to wait beyond the bucket's reset. Retry-After is rounded up to seconds.
func (a Answer) outlastsBucket() bool { return a.RetryAfter > a.ResetAfter+time.Second }

// hasBucketCounts reports whether an answer's headers describe the bucket. A sublimit's 429 whose reset is the end of
// its wait may describe the sublimit instead.
func (a Answer) hasBucketCounts() bool { return !a.isSublimit() || a.outlastsBucket() }

// sublimitKey is the same for the requests that are taken to share a sublimit.
func (r Request) sublimitKey() string {
	if r.Fields == "" {
		return r.Route
	}
	return r.Route + " " + r.Fields
}

// editedFields returns Request.Fields. That is "" unless the request is a PATCH whose body is a JSON object, and can be
// read twice.
func editedFields(req *http.Request) string {
	if req.Method != http.MethodPatch || req.GetBody == nil {
		return ""
	}
	body, err := req.GetBody()
	if err != nil {
		return ""
	}
	defer func() { _ = body.Close() }()
	head, _ := io.ReadAll(io.LimitReader(body, maxEditScanned)) // a truncated body still has its first names
	object := gjson.ParseBytes(head)
	if !object.IsObject() {
		return ""
	}
	var fields []string
	for name := range object.ForEach {
		fields = append(fields, name.Str)
	}
	slices.Sort(fields)
	return strconv.FormatUint(xxh3.HashString(strings.Join(fields, ",")), 36)
}
