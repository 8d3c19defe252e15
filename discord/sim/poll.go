package sim

import (
	"cmp"
	"strconv"
	"time"
)

// pollForm is a poll as a bot creates it (resources/poll.mdx).
type pollForm struct {
	Question pollMedia `json:"question"`
	Answers  []struct {
		Media pollMedia `json:"poll_media"`
	} `json:"answers"`
	Hours       int  `json:"duration"`
	Multiselect bool `json:"allow_multiselect"`
}

type pollMedia struct {
	Text  string `json:"text"`
	Emoji raw    `json:"emoji,omitempty"`
}

const maxPollHours = 32 * 24

func (f *pollForm) check() *formProblem {
	if f == nil {
		return nil
	}
	p := cmp.Or(oneTo(textLen(f.Question.Text), 300, "question", "text"), oneTo(len(f.Answers), 10, "answers"))
	for i, a := range f.Answers {
		p = cmp.Or(p, oneTo(textLen(a.Media.Text), 55, "answers", strconv.Itoa(i), "poll_media", "text"))
	}
	badDuration := f.Hours < 0 || f.Hours > maxPollHours
	if p == nil && badDuration {
		return problem("NUMBER_TYPE_MAX", "int value should be between 1 and 768.", "duration")
	}
	return p
}

// object returns the poll as a message has it.
func (f *pollForm) object() obj {
	answers := make([]obj, len(f.Answers))
	for i, a := range f.Answers {
		answers[i] = obj{"answer_id": i + 1, "poll_media": a.Media}
	}
	return obj{
		"question": f.Question, "answers": answers, "allow_multiselect": f.Multiselect, "layout_type": 1,
		"expiry":  ts(time.Now().Add(time.Duration(cmp.Or(f.Hours, 24)) * time.Hour)),
		"results": obj{"is_finalized": false, "answer_counts": []any{}},
	}
}
