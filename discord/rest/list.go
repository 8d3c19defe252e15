package rest

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
)

// defaultListLimit is how many messages Get Channel Messages returns without the parameter "limit".
const defaultListLimit = 50

// ListWithout sends a request for Get Channel Messages, and leaves some messages out of the response. It fetches others
// in their place, since libraries take a short page for the end of the channel.
func ListWithout(next http.RoundTripper, req *http.Request, isHidden func(gjson.Result) bool) (*http.Response, error) {
	query := req.URL.Query()
	wanted, err := strconv.Atoi(query.Get("limit"))
	if err != nil {
		wanted = defaultListLimit
	}
	goesForward := query.Has("after") && !query.Has("before")
	var list []string // the newest first, as in each page
	for {
		res, err := next.RoundTrip(req)
		if err != nil || res.StatusCode != http.StatusOK {
			return res, err
		}
		body, err := io.ReadAll(io.LimitReader(res.Body, maxBody))
		_ = res.Body.Close()
		if err != nil {
			return nil, err
		}
		page := gjson.ParseBytes(body).Array()
		kept := messagesWithout(page, isHidden)
		if list == nil && len(kept) == len(page) {
			return withBody(res, string(body)), nil
		}
		if goesForward {
			list = slices.Concat(kept, list)
		} else {
			list = append(list, kept...)
		}
		if len(page) < wanted || len(kept) >= wanted || query.Has("around") {
			return withBody(res, "["+strings.Join(list, ",")+"]"), nil
		}

		wanted -= len(kept)
		query.Set("limit", strconv.Itoa(wanted))
		if goesForward {
			query.Set("after", page[0].Get("id").Str)
		} else {
			query.Set("before", page[len(page)-1].Get("id").Str)
		}
		req = req.Clone(req.Context())
		req.URL.RawQuery = query.Encode()
	}
}

// messagesWithout returns the JSON of the messages that aren't hidden.
func messagesWithout(page []gjson.Result, isHidden func(gjson.Result) bool) (kept []string) {
	for _, message := range page {
		if !isHidden(message) {
			kept = append(kept, message.Raw)
		}
	}
	return kept
}

func withBody(res *http.Response, body string) *http.Response {
	res.Body = io.NopCloser(strings.NewReader(body))
	res.ContentLength = int64(len(body))
	res.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return res
}
