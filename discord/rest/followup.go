package rest

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/events/deferral"
)

// runCompleting calls runOnce. If the response may have an interaction's follow-up, it then adds the field
// "interaction" to that message: deferral.CompleteMessage says why.
func (c *call) runCompleting() (*http.Response, error) {
	path, mayHave := c.followUpInResponse()
	res, err := c.runOnce()
	if !mayHave || err != nil || res.StatusCode != http.StatusOK {
		return res, err
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxCompared))
	// A body that is broken or too long stays as it is: the caller gets its error, or its unread rest.
	if err == nil && len(body) < maxCompared {
		var same bool
		if body, same = deferral.CompleteMessage(body, path...); !same {
			res.ContentLength = int64(len(body))
			res.Header.Set("Content-Length", strconv.Itoa(len(body)))
		}
	}
	res.Body = prefixed{io.MultiReader(bytes.NewReader(body), res.Body), res.Body}
	return res, nil
}

// followUpInResponse reports whether the response may have an interaction's follow-up. path has the names of the nested
// fields that lead to that message, and is empty if the response is the message itself.
func (c *call) followUpInResponse() (path []string, mayHave bool) {
	r := c.route
	if r.Callback() {
		return []string{"resource", "message"}, strings.Contains(c.out.URL.RawQuery, "with_response")
	}
	return nil, r.Interaction || r.Template == "/channels/{id}/messages/{id}"
}
