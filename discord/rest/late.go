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
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// Late makes the requests for an interaction whose first answer at Discord isn't the one that the program gives: a node
// has deferred the interaction because the program was slow, or an earlier run of the event has answered it. Late sends
// and withdraws such a deferral, and turns the program's late answer into an edit or a follow-up.
//
// Discord calls the message of the first answer @original. The comments here call that message "the real @original",
// because the program may mean another one: if its answer was turned into a follow-up, it takes that follow-up for
// @original. Two more terms name messages without content. A stub is a node's deferral that was edited to the text
// deferral.Stub, and is going to be deleted. A placeholder is a follow-up with the same text. It is sent if the
// program's late answer is itself a deferral, which a follow-up can't be, and the program's next message fills it.
//
// The cluster keeps a deferral.Record of the interaction. But a node may have died between a request and the commit
// that records it, so Late decides by the messages that it fetches from Discord. docs/design/deferring.md has the
// cases.
//
// A Late serves one request of the program, or one task of the node. It isn't safe for concurrent use.
type Late struct {
	deferral.Interaction
	// API is the base URL of Discord's routes.
	API string
	// Transport sends the requests that Late makes.
	Transport http.RoundTripper
	// Record is the interaction's record as the caller has read it. Late replaces it whenever it commits a change.
	Record deferral.Record
	// Store commits those changes.
	Store RecordStore
	// ByOrder means that the messages of a repeated run are matched with the earlier run's by their order: the n-th
	// message counts as the earlier run's n-th, whatever its content.
	ByOrder bool
	// ForClients means that the program is a client of the proxy, and no worker. Several clients may get the same
	// interaction, and only one of them may give a first answer.
	ForClients bool
	// Notice is the text that Defer sends if the record says that the bot was stopped.
	Notice string
	// SaysUnanswered lets Withdraw leave the text deferral.Unanswered.
	SaysUnanswered bool
}

// RecordStore keeps the record of one interaction.
type RecordStore interface {
	// Update applies change to the newest record, commits the result and returns it. It may call change several times.
	Update(ctx context.Context, change func(*deferral.Record)) (deferral.Record, error)
}

const (
	originalPath       = "/messages/@original"
	codeUnknownMessage = 10008
	codeUnknownWebhook = 10015
	codeInvalidJSON    = 50109
)

// messagePath returns the path of a message below the interaction's webhook. The id 0 stands for @original.
func messagePath(id discord.Snowflake) string {
	if id == 0 {
		return originalPath
	}
	return "/messages/" + id.String()
}

// save commits a change of the record, and updates l.Record.
func (l *Late) save(ctx context.Context, change func(*deferral.Record)) (err error) {
	l.Record, err = l.Store.Update(ctx, change)
	return err
}

// Defer sends the deferral that the record describes, and commits the outcome. decidedRev is the record's Rev
// after this node's decision to defer, and 0 if another node may have sent this deferral before.
func (l *Late) Defer(ctx context.Context, decidedRev uint64) error {
	if decidedRev == 0 {
		// This repeat may reach Discord before the first sender's request, which Discord would then refuse. The first
		// sender has to know that a repeat exists. So commit a change that changes no field, but raises the record's
		// Rev.
		if err := l.save(ctx, func(*deferral.Record) {}); err != nil || l.Record.Outcome != deferral.Unsent {
			return err
		}
	}
	path := fmt.Sprintf("/interactions/%d/%s/callback", l.ID, l.Token)
	_, err := l.request(ctx, http.MethodPost, path, content{payload: l.firstAnswerOfNode()})
	var outcome deferral.Outcome
	switch status, code := refusalOf(err); {
	case err == nil:
		outcome = deferral.Accepted
	case status/100 != 4, status == http.StatusTooManyRequests: // no outcome: the deferral has to be sent again
		return err
	case code == CodeAcknowledged:
		outcome = deferral.Preceded
	default:
		if outcome, err = l.outcomeOfRefusal(ctx); err != nil {
			return err
		}
	}
	return l.save(ctx, func(r *deferral.Record) {
		// Several nodes may have sent this deferral, and each saves its outcome. The outcomes are ordered by how sure
		// it is that Discord has the deferral, from Unsent up to Accepted, and the record keeps the highest.
		r.Outcome = max(r.Outcome, outcome)
		// Preceded says that the program's own answer came first. But a higher Rev means that the record has changed
		// since the deferral was decided, as it does when a node repeats the deferral. The answer that came first may
		// then be that repeat, so it is unclear whether Discord has the deferral.
		if outcome == deferral.Preceded && r.Rev > decidedRev {
			r.Outcome = max(r.Outcome, deferral.Unclear)
		}
	})
}

// firstAnswerOfNode returns the body of the deferral, or of the notice, that the record describes.
func (l *Late) firstAnswerOfNode() []byte {
	switch {
	case l.Record.IsRefusal():
		text, _ := json.Marshal(l.Notice) // can't fail for a string
		return fmt.Appendf(nil, `{"type":%d,"data":{"content":%s,"flags":%d,"allowed_mentions":{"parse":[]}}}`,
			l.Record.Type, text, deferral.FlagPrivate)
	case l.Record.Private:
		return fmt.Appendf(nil, `{"type":%d,"data":{"flags":%d}}`, l.Record.Type, deferral.FlagPrivate)
	}
	return fmt.Appendf(nil, `{"type":%d}`, l.Record.Type)
}

// outcomeOfRefusal is called after Discord has refused a first answer. The interaction has expired without any answer
// if Discord also refuses to fetch @original. If that fetch fails, nothing is known.
func (l *Late) outcomeOfRefusal(ctx context.Context) (deferral.Outcome, error) {
	_, err := l.fetchMessage(ctx, 0)
	if status, _ := refusalOf(err); status/100 == 4 && status != http.StatusTooManyRequests {
		return deferral.Expired, nil
	}
	return deferral.Unclear, err
}

// Withdraw ends a deferral that is no longer needed. The real @original then says that the bot didn't respond, or
// is deleted if the user has had an answer or a notice. The caller has already marked the record as Withdrawn.
//
// A form and a click are the exceptions, since their deferrals look as if the bot had accepted them. If no node has
// begun to deliver an answer (ClaimedAt is 0), and no delivery has left a stub, the program has never answered. The
// user then gets a message that says so, unless the user has had a notice.
func (l *Late) Withdraw(ctx context.Context) error {
	wasNeverAnswered := l.Record.ClaimedAt == 0 && l.Record.Stub == 0 && l.Record.Notice == deferral.NoNotice
	var err error
	switch {
	case wasNeverAnswered && l.Kind == origin.Modal:
		err = l.sayUnanswered(ctx, deferral.FormUnanswered)
	case wasNeverAnswered && l.Record.Type == deferral.DeferredUpdate && l.SaysUnanswered:
		err = l.sayUnanswered(ctx, deferral.Unanswered)
	default:
		err = l.endOriginal(ctx)
	}
	status, _ := refusalOf(err)
	isRefusedForGood := status/100 == 4 && status != http.StatusTooManyRequests
	if err != nil && !isRefusedForGood {
		return err
	}
	knownStub := l.Record.Stub
	return l.save(ctx, func(r *deferral.Record) {
		if r.Stub == knownStub { // otherwise an answer has just left a stub, which needs another withdrawal
			r.Deleted = true
		}
	})
}

// sayUnanswered shows the user a text: in place of "thinking", or else in a private follow-up.
func (l *Late) sayUnanswered(ctx context.Context, text string) error {
	notice := content{payload: fmt.Appendf(nil, `{"content":%q}`, text)}
	if l.Record.Type == deferral.DeferredUpdate {
		_, err := l.webhook(ctx, http.MethodPost, "", notice.withPrivacy(true))
		return err
	}
	m, err := l.fetchMessage(ctx, 0)
	if err == nil && m.kind == loading {
		_, err = l.webhook(ctx, http.MethodPatch, originalPath, notice)
	}
	return err
}

// endOriginal leaves the real @original alone if that is a message of the program, or the message that the user has
// clicked. A stub's id is committed before its deletion.
func (l *Late) endOriginal(ctx context.Context) error {
	if l.Record.Stub == 0 {
		m, err := l.fetchMessage(ctx, 0)
		if err != nil || !m.isDeferralOrStub() || m.saysUnanswered() {
			return err
		}
		// A node that has died in a delivery leaves ClaimedAt set, and may have sent the answer.
		mayHaveAnswer := m.kind == stub && l.Record.ClaimedAt != 0
		if l.SaysUnanswered && !mayHaveAnswer && l.Record.Notice == deferral.NoNotice {
			text := fmt.Appendf(nil, `{"content":%q,"flags":%d}`, deferral.Unanswered, deferral.StubFlag)
			_, err = l.webhook(ctx, http.MethodPatch, originalPath, content{payload: text})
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
	kind messageKind
	raw  []byte // the message's JSON
}

func (m shown) id() discord.Snowflake { return discord.Snowflake(gjson.GetBytes(m.raw, "id").Uint()) }

func (m shown) isDeferralOrStub() bool { return m.kind == loading || m.kind == stub }

func (m shown) saysUnanswered() bool {
	hasStubFlag := gjson.GetBytes(m.raw, "flags").Int()&deferral.StubFlag != 0
	return hasStubFlag && gjson.GetBytes(m.raw, "content").Str == deferral.Unanswered
}

// messageKind is the part that a message plays for its interaction.
type messageKind uint8

const (
	missing     messageKind = iota // Discord has no such message
	source                         // the message whose component the user has used
	loading                        // a deferral, which users see as "thinking"
	stub                           // a former deferral, edited to the text deferral.Stub or deferral.Unanswered
	placeholder                    // a follow-up without content, sent in place of the program's own late deferral
	answered                       // a message of the program
)

// fetchMessage fetches the follow-up that has an id, or for the id 0 the real @original, and finds out its kind. The
// request isn't shown in the event's story.
func (l *Late) fetchMessage(ctx context.Context, id discord.Snowflake) (m shown, err error) {
	m.raw, err = l.webhook(WithObserver(ctx, nil), http.MethodGet, messagePath(id), content{})
	flags := int(gjson.GetBytes(m.raw, "flags").Int())
	switch status, code := refusalOf(err); {
	case code == codeUnknownWebhook: // the interaction has expired without any answer
		return m, unknownInteraction("")
	case status == http.StatusNotFound:
		m.kind = missing
	case err != nil:
		return m, err
	case l.Source != 0 && m.id() == l.Source:
		m.kind = source
	case flags&deferral.FlagLoading != 0:
		m.kind = loading
	case id == 0 && deferral.IsStub(gjson.GetBytes(m.raw, "content").Str, flags), id == 0 && m.saysUnanswered():
		m.kind = stub
	case id != 0 && l.Record.Placeholder:
		m.kind = placeholder
	default:
		m.kind = answered
	}
	return m, nil
}

// endLoading turns m into a stub if it is a deferral, which ends the "thinking" that users see. Otherwise Discord would
// put the content of the next follow-up into the deferral's message, whatever visibility the follow-up asks for.
func (l *Late) endLoading(ctx context.Context, m shown) error {
	if m.kind != loading {
		return nil
	}
	_, err := l.webhook(WithObserver(ctx, nil), http.MethodPatch, originalPath, stubMessage())
	if status, _ := refusalOf(err); status == http.StatusNotFound { // the deferral was withdrawn or deleted
		return nil
	}
	return err
}

func stubMessage() content {
	return content{payload: fmt.Appendf(nil, `{"content":%q,"flags":%d}`, deferral.Stub, deferral.StubFlag)}
}

// placeholderMessage returns the body of a placeholder. It has a stub's text, but not a stub's flag. That flag hides
// embeds, and would also hide those of the edit that later fills the placeholder.
func placeholderMessage() content {
	return content{payload: fmt.Appendf(nil, `{"content":%q}`, deferral.Stub)}
}

// webhook sends a request to a path below the interaction's webhook. The request may be repeated after a failure unless
// it is a POST, since only a follow-up would take effect twice.
func (l *Late) webhook(ctx context.Context, method, path string, body content) ([]byte, error) {
	ctx = context.WithValue(ctx, safeKey, method != http.MethodPost)
	return l.request(ctx, method, fmt.Sprintf("/webhooks/%d/%s%s", l.Application, l.Token, path), body)
}

// request sends a request, and returns the body of a successful response. Any other response becomes a *refusedError.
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
	res, err := l.Transport.RoundTrip(req)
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

// refusedError is an unsuccessful response, from Discord or made up here. The program gets it as the response to its
// own request.
type refusedError struct {
	status int
	header http.Header // may be nil
	body   []byte
}

// Error implements error.
func (e *refusedError) Error() string { return "rest: status " + strconv.Itoa(e.status) }

// refusalOf returns the HTTP status and Discord's error code of a *refusedError, and zeros for any other error.
// Cloudflare's refusal of this machine says nothing about the interaction, and so counts as another error.
func refusalOf(err error) (status int, code int64) {
	if e, ok := errors.AsType[*refusedError](err); ok && !RefusedAtEdge(e.status, e.header) {
		return e.status, gjson.GetBytes(e.body, "code").Int()
	}
	return 0, 0
}

// headerRefusal marks an error response as the node's own refusal, and has the cause.
const headerRefusal = "Botnode-Refusal"

// refusal makes up an error response in Discord's format. cause tells operators why the node refuses the request. It
// is empty if the response only stands for a refusal that Discord has made.
func refusal(status, code int, message, cause string) error {
	body, _ := json.Marshal(map[string]any{"code": code, "message": message}) // can't fail: these are plain values
	e := &refusedError{status: status, body: body}
	if cause != "" {
		e.header = http.Header{headerRefusal: {cause}}
	}
	return e
}

// OwnRefusal describes a response with which Late has refused a request. It returns zeros for any other response. The
// response can still be read.
func OwnRefusal(res *http.Response) (status, code int, cause string) {
	if cause = res.Header.Get(headerRefusal); cause == "" {
		return 0, 0, ""
	}
	code, _ = errorCode(res)
	return res.StatusCode, code, cause
}

func unknownInteraction(cause string) error {
	return refusal(http.StatusNotFound, CodeUnknownInteraction, "Unknown interaction", cause)
}

// respond makes the response for the program: the refusal if err is a *refusedError, and else a success with the body.
// A success without a body has the status 204. Any other error is returned as it is.
func respond(body []byte, err error) (*http.Response, error) {
	res := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}}
	switch e, refused := errors.AsType[*refusedError](err); {
	case refused:
		res.StatusCode = e.status
		body = e.body
		maps.Copy(res.Header, e.header)
	case err != nil:
		return nil, err
	case len(body) == 0:
		res.StatusCode = http.StatusNoContent
	}
	if len(body) > 0 && res.Header.Get("Content-Type") == "" {
		res.Header.Set("Content-Type", "application/json")
	}
	res.Header.Set("Content-Length", strconv.Itoa(len(body)))
	res.Body = io.NopCloser(bytes.NewReader(body))
	res.ContentLength = int64(len(body))
	return res, nil
}
