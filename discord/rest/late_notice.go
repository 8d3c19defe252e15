package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/events/deferral"
)

// SendNotice tells the interaction's user that the program won't answer, unless the user has an answer or text is "".
// It then commits that the record's notice is over.
//
// The notice is a follow-up, and never an edit. Discord puts a follow-up into a deferral only as long as that still
// shows "thinking", so the notice can't replace an answer that arrives at the same moment.
func (l *Late) SendNotice(ctx context.Context, text string) error {
	isNeeded, err := l.needsNotice(ctx)
	if err == nil && isNeeded && text != "" {
		quoted, _ := json.Marshal(text) // can't fail for a string
		notice := content{payload: fmt.Appendf(nil, `{"content":%s,"allowed_mentions":{"parse":[]}}`, quoted)}
		_, err = l.webhook(ctx, http.MethodPost, "", notice.withPrivacy(true))
	}
	status, _ := refusalOf(err)
	isRefusedForGood := status/100 == 4 && status != http.StatusTooManyRequests
	if err != nil && !isRefusedForGood {
		return err
	}
	return l.save(ctx, func(r *deferral.Record) { r.NoticeStage = deferral.NoticeOver })
}

// needsNotice finds out whether the user has yet to see an answer.
func (l *Late) needsNotice(ctx context.Context) (bool, error) {
	r := &l.Record
	if r.Notice == deferral.DeadMenu { // its program lives, so the record knows of any answer
		return r.MayBeDeferred() && !r.Answered && r.ClaimedAt == 0, nil
	}
	m, err := l.fetchMessage(ctx, r.Original)
	if err != nil {
		return false, err
	}
	switch m.kind {
	case loading:
		return true, nil
	case source:
		// An edit since the click may be the answer to somebody else's, unless the program has acknowledged this one.
		wasNeverAcknowledged := r.Outcome == deferral.Accepted && !r.Answered
		editedAt := gjson.GetBytes(m.raw, "edited_timestamp").Time()
		return wasNeverAcknowledged || editedAt.Before(l.ID.Time()), nil
	case placeholder: // the program may have filled it just before its end
		return gjson.GetBytes(m.raw, "content").Str == deferral.Stub, nil
	case stub, missing: // a node has ended its own deferral, or the program has deleted its answer
		return r.MayBeDeferred() && !r.Answered, nil
	case answered:
	}
	return false, nil
}
