// Package refusal classifies Discord's errors: whether a retry can help, and who has caused them. It also drops refused
// letters, which are the dead letters that a guild or a user has caused.
package refusal

import (
	"errors"
	"net/http"
	"reflect"
	"slices"

	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
)

// Kind says what is to be done about an error. Of several errors, the lowest Kind decides.
type Kind uint8

// The kinds of error.
const (
	// Temporary errors may be gone at the next attempt. All errors that aren't Discord's count as such.
	Temporary Kind = iota
	// Mistake is a request that Discord would accept from no bot: the program has to change.
	Mistake
	// Denied is what a guild or a user causes: a missing permission, a deleted channel, closed DMs.
	Denied
)

// joined is the type of what errors.Join returns.
var joined = reflect.TypeOf(errors.Join(errors.ErrUnsupported))

// Of returns the kind of an error. Errors that errors.Join has combined are separate failures, so a retry is of use if
// any of them is temporary. Errors that are combined in another way, as by several %w, describe one failure.
func Of(err error) Kind {
	switch e := err.(type) { //nolint:errorlint // this walks the tree of errors itself
	case *disgorest.Error:
		return ofAnswer(e)
	case interface{ Unwrap() error }:
		return Of(e.Unwrap())
	case interface{ Unwrap() []error }:
		var kinds []Kind
		for _, part := range e.Unwrap() {
			kinds = append(kinds, Of(part))
		}
		if reflect.TypeOf(err) == joined {
			return slices.Min(kinds)
		}
		return slices.Max(append(kinds, Temporary))
	}
	if errors.Is(err, rest.ErrWebhookGone) {
		return Denied
	}
	return Temporary
}

// ofAnswer classifies an error response by topics/opcodes-and-status-codes.mdx, "JSON Error Codes".
func ofAnswer(e *disgorest.Error) Kind {
	if e == nil || e.Response == nil {
		return Temporary
	}
	switch status := e.Response.StatusCode; {
	case e.Code == rest.CodeSlowMode: // a long slow mode; the transport waits out a short one
		return Denied
	case status/100 != 4, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		return Temporary
	case e.Code == 0 && e.Message == "": // the response comes from a proxy in front of the API
		return Temporary
	case slices.Contains(temporary, e.Code):
		return Temporary
	case e.Code == disgorest.JSONErrorCodeUnknownWebhook && ofInteraction(e.Request):
		return Temporary // Discord may not know yet that the interaction was answered
	case e.Code == disgorest.JSONErrorCodeInvalidWebhookToken:
		return Denied
	case status == http.StatusUnauthorized: // an operator may replace the bot's token
		return Temporary
	case status == http.StatusForbidden, slices.Contains(denied, e.Code):
		return Denied
	case e.Code/1000 == 10, e.Code/1000 == 30: // something is deleted, or a guild has too many of it
		return Denied
	}
	return Mistake
}

func ofInteraction(req *http.Request) bool {
	return req != nil && rest.ParseRoute(req.Method, req.URL.EscapedPath()).Interaction
}

var temporary = []disgorest.JSONErrorCode{
	disgorest.JSONErrorCodeOpeningDirectMessagesTooFast,
	disgorest.JSONErrorCodeSendMessagesTemporarilyDisabled,
	disgorest.JSONErrorCodeFeatureTemporarilyDisabled,
	disgorest.JSONErrorCodeApplicationInteractionFailedToSend,
	disgorest.JSONErrorCodeServiceResourceRateLimited,
	disgorest.JSONErrorCodeCloudflareBlockingRequest,
	disgorest.JSONErrorCodeIndexNotYetAvailable,
	disgorest.JSONErrorCodeApplicationNotYetAvailable,
	disgorest.JSONErrorCodeAPIResourceOverloaded,
}

// denied lists the error codes that guilds and users cause, and that may come with the status 400 instead of 403.
var denied = []disgorest.JSONErrorCode{
	disgorest.JSONErrorCodeExplicitContentCannotBeSent,
	disgorest.JSONErrorCodeGuildPremiumSubscriptionLevelTooLow,
	disgorest.JSONErrorCodeTargetUserNotConnectedToVoice,
	disgorest.JSONErrorCodeTagRequiredToCreateForumPost,
	disgorest.JSONErrorCodeCannotSendMessagesToThisUser,
	disgorest.JSONErrorCodeCannotSendMessagesInNonTextChannel,
	disgorest.JSONErrorCodeCannotExecuteActionOnThisChannelType,
	disgorest.JSONErrorCodeOperationOnArchivedThread,
	disgorest.JSONErrorCodeServerNeedsMoreBoosts,
	disgorest.JSONErrorCodeCannotSendMessagesToThisUserDueToHavingNoMutualGuilds,
	disgorest.JSONErrorCodeCannotReplyWithoutReadMessageHistoryPermission,
	disgorest.JSONErrorCodeThreadLocked,
	disgorest.JSONErrorCodeMaximumActiveThreadsReached,
	disgorest.JSONErrorCodeMaximumActiveAnnouncementThreadsReached,
	disgorest.JSONErrorCodeMessageBlockedByAutomaticModeration,
	disgorest.JSONErrorCodeTitleBlockedByAutomaticModeration,
	disgorest.JSONErrorCodeMessageBlockedByHarmfulLinksFilter,
	disgorest.JSONErrorCodeAccessToFileUploadsLimitedForGuild,
}
