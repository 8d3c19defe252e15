package why

import (
	"cmp"
	"fmt"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
)

// conclude picks the verdict of a whole answer. stories tell of the events that were found, the newest first. findings
// are problems that may have kept other events from arriving.
func conclude(stories []api.Story, findings []api.Verdict) api.Verdict {
	if s := decisive(stories); s != nil {
		return withLaterFinding(s, findings)
	}
	absent := "no such event is on record"
	if len(stories) > 0 {
		absent = "no message or command is on record"
	}
	switch {
	case len(findings) > 0:
		v := findings[0]
		v.Message = absent + "; a possible cause: " + v.Message
		return v
	case len(stories) > 0:
		return stories[0].Verdict
	}
	return nothing.say(
		"check the ids and --since, and add --channel; events that no handler acted on are kept only briefly",
		"%s, and no known problem explains that", absent)
}

// decisive returns the story that a query is most likely about, or nil if there is none. As a rule that is the newest
// message, interaction, answer or failure. But a user who got no answer often goes on writing, so an older failure is
// chosen unless the bot has answered since.
func decisive(stories []api.Story) (asked *api.Story) {
	for i := range stories {
		s := &stories[i]
		switch {
		case s.Verdict.Level == levelError:
			return s
		case s.Verdict.Level == levelOK:
			return cmp.Or(asked, s)
		case asked == nil && expectsAnswer(s.Type):
			asked = s
		}
	}
	return asked
}

// expectsAnswer reports whether a user expects an answer to an event of a type.
func expectsAnswer(event string) bool {
	return event == discord.EventMessageCreate || event == discord.EventInteractionCreate
}

// withLaterFinding returns a story's verdict, unless a finding shows that something has broken since the story's event.
// A story that has failed keeps its verdict in any case, since that failure is proven.
func withLaterFinding(s *api.Story, findings []api.Verdict) api.Verdict {
	if s.Verdict.Level == levelError {
		return s.Verdict
	}
	for _, v := range findings {
		later := v.AtMS == 0 || v.AtMS > s.AtMS // a finding without a time is about the present
		if v.Level == levelError && later {
			v.Message = fmt.Sprintf("a later event may be missing: %s (outcome of the last recorded event: %s)",
				v.Message, s.Verdict.Message)
			return v
		}
	}
	return s.Verdict
}
