package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"strconv"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/origin"
)

// Late makes the requests for an interaction whose first answer isn't the program's: see deferral.Record. It goes by
// what Discord shows, since a node may have died before it recorded what it had sent. Make one for each call.
type Late struct {
	deferral.Interaction
	// API is the URL that Discord's routes follow.
	API string
	// Send sends a request.
	Send func(*http.Request) (*http.Response, error)
	// Record is the interaction's. Save commits a change of the newest one, and returns the result.
	Record deferral.Record
	Save   func(ctx context.Context, change func(*deferral.Record)) (deferral.Record, error)
	// ByOrder means that a repeated run's messages are the earlier run's, whatever their content.
	ByOrder bool
	// Shared means that the callers are clients, of which only one may give a first answer.
	Shared bool
}

const (
	originalPath       = "/messages/@original"
	codeUnknownMessage = 10008
	codeUnknownWebhook = 10015
)

func messagePath(id discord.Snowflake) string {
	if id == 0 {
		return originalPath
	}
	return "/messages/" + id.String()
}

func (l *Late) save(ctx context.Context, change func(*deferral.Record)) (err error) {
	l.Record, err = l.Save(ctx, change)
	return err
}

// Defer sends the record's deferral, and saves the outcome. first means that nobody has sent it before.
func (l *Late) Defer(ctx context.Context, first bool) error {
	if !first { // the new Rev tells the first sender that it may be overtaken
		if err := l.save(ctx, func(*deferral.Record) {}); err != nil || l.Record.Outcome != deferral.Unsent {
			return err
		}
	}
	body := fmt.Appendf(nil, `{"type":%d}`, l.Record.Type)
	if l.Record.Private {
		body = fmt.Appendf(nil, `{"type":%d,"data":{"flags":%d}}`, l.Record.Type, deferral.FlagPrivate)
	}
	path := fmt.Sprintf("/interactions/%d/%s/callback", l.ID, l.Token)
	_, err := l.request(ctx, http.MethodPost, path, content{payload: body})
	outcome := deferral.Accepted
	switch status, code := refusalOf(err); {
	case err == nil:
	case status/100 != 4, status == http.StatusTooManyRequests:
		return err
	case code == CodeAcknowledged:
		outcome = deferral.Preceded
	case l.hasExpired(ctx):
		outcome = deferral.Expired
	default:
		outcome = deferral.Unclear
	}
	return l.save(ctx, func(r *deferral.Record) {
		r.Outcome = max(r.Outcome, outcome)
		if outcome == deferral.Preceded && r.Rev > 1 {
			r.Outcome = max(r.Outcome, deferral.Unclear)
		}
	})
}

// hasExpired reports whether an interaction that takes no first answer any more is known to have had none.
func (l *Late) hasExpired(ctx context.Context) bool {
	_, err := l.look(ctx, 0)
	status, _ := refusalOf(err)
	return status/100 == 4
}

// Withdraw deletes the real @original if it is a deferral or a stub, or says that a form has got no answer. The record
// is Withdrawn.
func (l *Late) Withdraw(ctx context.Context) error {
	if l.Kind == origin.Modal && l.Record.ClaimedAt == 0 && l.Record.Stub == 0 {
		return l.sayFormIsUnanswered(ctx)
	}
	err := l.deleteStub(ctx)
	if status, _ := refusalOf(err); err != nil && status/100 != 4 {
		return err
	}
	return l.save(ctx, func(r *deferral.Record) { r.Deleted = true })
}

// sayFormIsUnanswered tells a user so. The deferral has closed the form as if the bot had accepted it.
func (l *Late) sayFormIsUnanswered(ctx context.Context) error {
	notice := content{payload: fmt.Appendf(nil, `{"content":%q}`, deferral.FormUnanswered)}
	m, err := l.look(ctx, 0)
	if err == nil && m.is == loading {
		_, err = l.webhook(ctx, http.MethodPatch, originalPath, notice)
	}
	if status, _ := refusalOf(err); err != nil && status/100 != 4 {
		return err
	}
	// A follow-up would show twice, so only the node sends it whose change ends the record.
	var first bool
	err = l.save(ctx, func(r *deferral.Record) {
		first = !r.Deleted
		r.Deleted = true
	})
	if err == nil && first && l.Record.Type == deferral.DeferredUpdate {
		_, err = l.webhook(ctx, http.MethodPost, "", notice.withPrivacy(true))
	}
	return err
}

func (l *Late) deleteStub(ctx context.Context) error {
	if l.Record.Stub == 0 {
		m, err := l.look(ctx, 0)
		if err != nil || m.is != loading && m.is != stub {
			return err
		}
		if err := l.endLoading(ctx, m); err != nil {
			return err
		}
		if err := l.save(ctx, func(r *deferral.Record) { r.Stub = m.id() }); err != nil {
			return err
		}
	}
	_, err := l.webhook(ctx, http.MethodDelete, originalPath, content{})
	return err
}

// shown is a message of the interaction as Discord has it.
type shown struct {
	is  messageKind
	raw []byte
}

func (m shown) id() discord.Snowflake { return discord.Snowflake(gjson.GetBytes(m.raw, "id").Uint()) }

// messageKind is what a message is to its interaction.
type messageKind uint8

const (
	missing     messageKind = iota
	source                  // the message whose component was used
	loading                 // a deferral
	stub                    // a deferral that deferral.Stub has ended
	placeholder             // a follow-up that stands for a deferral
	answered                // a message of the program
)

// look fetches a follow-up, or with 0 the real @original.
func (l *Late) look(ctx context.Context, id discord.Snowflake) (m shown, err error) {
	m.raw, err = l.webhook(WithObserver(ctx, nil), http.MethodGet, messagePath(id), content{})
	flags := int(gjson.GetBytes(m.raw, "flags").Int())
	switch status, code := refusalOf(err); {
	case code == codeUnknownWebhook: // it has expired without any answer
		return m, unknownInteraction()
	case status == http.StatusNotFound:
	case err != nil:
		return m, err
	case l.Source != 0 && m.id() == l.Source:
		m.is = source
	case flags&deferral.FlagLoading != 0:
		m.is = loading
	case id == 0 && deferral.IsStub(gjson.GetBytes(m.raw, "content").Str, flags):
		m.is = stub
	case id != 0 && l.Record.Placeholder:
		m.is = placeholder
	default:
		m.is = answered
	}
	return m, nil
}

// endLoading makes a stub of a deferral. Else the next follow-up would fill it, whatever its flags.
func (l *Late) endLoading(ctx context.Context, m shown) error {
	if m.is != loading {
		return nil
	}
	_, err := l.webhook(WithObserver(ctx, nil), http.MethodPatch, originalPath, stubMessage())
	if status, _ := refusalOf(err); status == http.StatusNotFound { // another node has withdrawn it
		return nil
	}
	return err
}

func stubMessage() content {
	return content{payload: fmt.Appendf(nil, `{"content":%q,"flags":%d}`, deferral.Stub, deferral.StubFlag)}
}

// placeholderMessage lacks the stub's flag, which would hide the embeds of the edit that fills it.
func placeholderMessage() content {
	return content{payload: fmt.Appendf(nil, `{"content":%q}`, deferral.Stub)}
}

// webhook calls the interaction's webhook. Only a follow-up would act twice.
func (l *Late) webhook(ctx context.Context, method, path string, body content) ([]byte, error) {
	ctx = context.WithValue(ctx, safeKey, method != http.MethodPost)
	return l.request(ctx, method, fmt.Sprintf("/webhooks/%d/%s%s", l.Application, l.Token, path), body)
}

// request returns the body of a success. Any other response is a *refusedError.
func (l *Late) request(ctx context.Context, method, path string, body content) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, l.API+path, bytes.NewReader(body.encode()))
	if err != nil {
		return nil, Redact(err)
	}
	switch {
	case body.boundary != "":
		form := mime.FormatMediaType("multipart/form-data", map[string]string{"boundary": body.boundary})
		req.Header.Set("Content-Type", form)
	case body.payload != nil:
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := l.Send(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxCompared))
	if err == nil && res.StatusCode/100 != 2 {
		return nil, &refusedError{status: res.StatusCode, header: res.Header, body: answer}
	}
	return answer, err
}

// refusedError is a response that the program gets in place of the one to its own request.
type refusedError struct {
	status int
	header http.Header // may be nil
	body   []byte
}

// Error implements error.
func (e *refusedError) Error() string { return "rest: status " + strconv.Itoa(e.status) }

// refusalOf returns the status and Discord's code of a *refusedError, and zeros for anything else.
func refusalOf(err error) (status int, code int64) {
	if e, ok := errors.AsType[*refusedError](err); ok {
		return e.status, gjson.GetBytes(e.body, "code").Int()
	}
	return 0, 0
}

func refusal(status, code int, message string) error {
	body, _ := json.Marshal(map[string]any{"code": code, "message": message}) // plain values
	return &refusedError{status: status, body: body}
}

func unknownInteraction() error {
	return refusal(http.StatusNotFound, CodeUnknownInteraction, "Unknown interaction")
}

// respond makes the program's response. A success without a body has the status 204.
func respond(body []byte, err error) (*http.Response, error) {
	res := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}}
	switch e, refused := errors.AsType[*refusedError](err); {
	case refused:
		res.StatusCode = e.status
		body = e.body
		maps.Copy(res.Header, e.header)
	case err != nil:
		return nil, err
	case body == nil:
		res.StatusCode = http.StatusNoContent
	}
	if body != nil && res.Header.Get("Content-Type") == "" {
		res.Header.Set("Content-Type", "application/json")
	}
	res.Header.Set("Content-Length", strconv.Itoa(len(body)))
	res.Body = io.NopCloser(bytes.NewReader(body))
	res.ContentLength = int64(len(body))
	return res, nil
}
