package rest

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/deferral"
)

// runCompleting is runOnce, and applies deferral.CompleteMessage to a response that may have a follow-up.
func (c *call) runCompleting() (*http.Response, error) {
	path, mayHave := c.followUpInResponse()
	res, err := c.runOnce()
	if !mayHave || err != nil || res.StatusCode != http.StatusOK {
		return res, err
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxCompared))
	if err == nil && len(body) < maxCompared { // else the caller gets the error or the rest
		var same bool
		if body, same = deferral.CompleteMessage(body, path...); !same {
			res.ContentLength = int64(len(body))
			res.Header.Set("Content-Length", strconv.Itoa(len(body)))
		}
	}
	res.Body = prefixed{io.MultiReader(bytes.NewReader(body), res.Body), res.Body}
	return res, nil
}

// followUpInResponse reports whether the response may have an interaction's follow-up, and under which names.
func (c *call) followUpInResponse() (path []string, mayHave bool) {
	r := c.route
	if r.Callback() {
		return []string{"resource", "message"}, strings.Contains(c.out.URL.RawQuery, "with_response")
	}
	return nil, r.Interaction || r.Template == "/channels/{id}/messages/{id}"
}
