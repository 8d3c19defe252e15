package tracing

import (
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// placeholderURL is the only address that the library knows. It would quote the real one in its errors, although some
// services take their key in it, and it would leave out that URL's query and password.
const placeholderURL = "https://collector/"

// collectorTransport sends the library's requests to the collector's real URL.
type collectorTransport struct {
	url  *url.URL
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper. It replaces the body of a refusal by the status, because the library puts
// that body into its error, and a collector may repeat a key there.
func (t *collectorTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.URL = t.url
	req.Host = t.url.Host
	if user := t.url.User; user != nil && req.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		req.SetBasicAuth(user.Username(), password)
	}
	res, err := t.next.RoundTrip(req)
	if err != nil || res.StatusCode/100 == 2 {
		return res, err
	}
	_ = res.Body.Close() // it was only to be read
	status := "the collector returned HTTP status " + strconv.Itoa(res.StatusCode)
	res.Body = io.NopCloser(strings.NewReader(status))
	res.ContentLength = int64(len(status))
	return res, nil
}
