package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"

	"github.com/tidwall/gjson"
)

// maxBody bounds the message that is buffered to add a nonce. It fits more than ten files of 10 MiB
// (reference.mdx, "Uploading Files"). A larger message is sent without a nonce.
const maxBody = 128 << 20

// maxField bounds each field of a form that is read into memory.
const maxField = 8 << 20

// noncedBody is a message's body after the attempt to add a nonce.
type noncedBody struct {
	body []byte
	safe bool // the body has a nonce that Discord enforces, so it may be sent twice
}

// nonceSource says which nonce a message gets.
type nonceSource struct {
	next    func() string // called only if the message gets a nonce
	replace bool          // the message gets the nonce even if it has one of its own, or has enforce_nonce: false
}

// addNonce puts a nonce and enforce_nonce into the body of a Create Message request, unless it has a nonce, and makes
// the body repeatable. A body that can't be parsed passes unchanged, for the API to reject.
func addNonce(req *http.Request, nonce nonceSource) (safe bool, err error) {
	if req.Body == nil || req.Body == http.NoBody {
		return false, nil
	}
	raw, whole, err := bufferBody(req)
	if !whole {
		return false, err
	}
	done := noncedBody{body: raw}
	if kind, params, err := mime.ParseMediaType(req.Header.Get("Content-Type")); err == nil {
		switch kind {
		case "application/json":
			done = addNonceJSON(raw, nonce)
		case "multipart/form-data":
			if form, err := addNonceForm(raw, params["boundary"], nonce); err == nil {
				done = form
			}
		}
	}
	setBody(req, done.body)
	return done.safe, nil
}

// bufferBody reads a request's body, and replaces it with one that can be sent again. If the body is longer than
// maxBody, whole is false, and the request can be sent only once.
func bufferBody(req *http.Request) (raw []byte, whole bool, err error) {
	if req.Body == nil || req.Body == http.NoBody {
		return nil, true, nil
	}
	raw, err = io.ReadAll(io.LimitReader(req.Body, maxBody+1))
	if err != nil {
		return nil, false, errors.Join(err, req.Body.Close())
	}
	if len(raw) > maxBody {
		req.Body = prefixed{io.MultiReader(bytes.NewReader(raw), req.Body), req.Body}
		return nil, false, nil
	}
	if err := req.Body.Close(); err != nil {
		return nil, false, err
	}
	setBody(req, raw)
	return raw, true, nil
}

// prefixed is a body whose beginning, which was already read, has been put back in front of the rest.
type prefixed struct {
	io.Reader
	io.Closer
}

// setBody gives a request a body that can be sent again.
func setBody(req *http.Request, body []byte) {
	req.ContentLength = int64(len(body))
	req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	req.Body = io.NopCloser(bytes.NewReader(body))
	req.Header.Del("Content-Length")
}

// addNonceJSON adds the fields nonce and enforce_nonce to a JSON object.
func addNonceJSON(raw []byte, nonce nonceSource) noncedBody {
	body := bytes.TrimSpace(raw)
	if len(body) < 2 || body[0] != '{' || !gjson.ValidBytes(body) {
		return noncedBody{body: raw}
	}
	own := gjson.GetBytes(body, "nonce")
	enforce := gjson.GetBytes(body, "enforce_nonce")
	hasOwnNonce := own.Exists() && own.Type != gjson.Null && own.String() != ""
	if !nonce.replace && hasOwnNonce {
		return noncedBody{body: raw, safe: enforce.Bool()}
	}
	if !nonce.replace && enforce.Type == gjson.False && enforce.Exists() {
		return noncedBody{body: raw} // the caller has opted out
	}
	if own.Exists() || enforce.Exists() {
		return replaceNonce(body, nonce.next())
	}
	sep := ","
	if len(bytes.TrimSpace(body[1:len(body)-1])) == 0 {
		sep = ""
	}
	out := make([]byte, 0, len(body)+64)
	out = append(out, body[:len(body)-1]...)
	out = append(out, sep+`"nonce":"`+nonce.next()+`","enforce_nonce":true}`...)
	return noncedBody{body: out, safe: true}
}

// replaceNonce sets the fields nonce and enforce_nonce in a body that has at least one of them already.
func replaceNonce(body []byte, nonce string) noncedBody {
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(body, &fields); err != nil {
		return noncedBody{body: body}
	}
	fields["nonce"] = json.RawMessage(`"` + nonce + `"`)
	fields["enforce_nonce"] = json.RawMessage("true")
	out, err := json.Marshal(fields)
	if err != nil {
		return noncedBody{body: body}
	}
	return noncedBody{body: out, safe: true}
}

// addNonceForm adds the nonce to payload_json of a form or, if it has none, as fields of the form.
func addNonceForm(raw []byte, boundary string, nonce nonceSource) (noncedBody, error) {
	var out bytes.Buffer
	out.Grow(len(raw) + 256)
	safe, err := copyForm(&out, bytes.NewReader(raw), boundary, nonce)
	if err != nil {
		return noncedBody{}, err
	}
	return noncedBody{body: out.Bytes(), safe: safe}, nil
}

// copyForm copies a form and adds a nonce. It buffers only the parts that may hold a nonce, up to maxField bytes each.
func copyForm(dst io.Writer, src io.Reader, boundary string, nonce nonceSource) (safe bool, err error) {
	f := formNonce{w: multipart.NewWriter(dst), nonce: nonce}
	if err := f.w.SetBoundary(boundary); err != nil {
		return false, err
	}
	r := multipart.NewReader(src, boundary)
	for {
		part, err := r.NextRawPart()
		if err == io.EOF {
			break
		}
		if err != nil {
			return false, err
		}
		if err := f.copy(part); err != nil {
			return false, err
		}
	}
	if err := f.finish(); err != nil {
		return false, err
	}
	return f.safe, nil
}

// formNonce copies a multipart form part by part, and adds a nonce.
type formNonce struct {
	w           *multipart.Writer
	nonce       nonceSource
	hasPayload  bool // the form has a part payload_json
	hasOwnNonce bool // the form has a part nonce
	enforced    bool // the form has a part enforce_nonce that is true
	safe        bool // the copy has a nonce that Discord enforces
}

// copy copies one part. If that is payload_json, it gets the nonce.
func (f *formNonce) copy(part *multipart.Part) error {
	name := part.FormName()
	isFile := part.FileName() != ""
	isNonceField := name == "nonce" || name == "enforce_nonce"
	if f.nonce.replace && !isFile && isNonceField {
		return nil
	}
	dst, err := f.w.CreatePart(part.Header)
	if err != nil {
		return err
	}
	mayHoldNonce := isNonceField || name == "payload_json"
	if isFile || !mayHoldNonce {
		_, err = io.Copy(dst, part)
		return err
	}
	value, err := io.ReadAll(io.LimitReader(part, maxField+1))
	if err != nil {
		return err
	}
	if len(value) > maxField {
		return errors.New("multipart form field is too long")
	}
	switch name {
	case "payload_json":
		done := addNonceJSON(value, f.nonce)
		f.hasPayload = true
		f.safe = done.safe
		value = done.body
	case "nonce":
		f.hasOwnNonce = true
	case "enforce_nonce":
		f.enforced = string(value) == "true"
	}
	_, err = dst.Write(value)
	return err
}

// finish ends the form. A form without payload_json and without a nonce first gets the parts nonce and enforce_nonce.
func (f *formNonce) finish() error {
	if f.hasPayload {
		return f.w.Close()
	}
	if f.hasOwnNonce {
		f.safe = f.enforced
		return f.w.Close()
	}
	if err := f.w.WriteField("nonce", f.nonce.next()); err != nil {
		return err
	}
	if err := f.w.WriteField("enforce_nonce", "true"); err != nil {
		return err
	}
	f.safe = true
	return f.w.Close()
}
