package fsm

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/botnode/botnode/internal/events/deferral"
)

// NoticeOff is the value of a setting that turns its notice off.
const NoticeOff = "off"

// NoticeText returns the text of a notice, or "" if the bot's owner has turned that notice off.
func (c *Config) NoticeText(notice deferral.Notice) string {
	text := c.InterruptedNotice
	if notice == deferral.DeadMenu {
		text = c.DeadMenuNotice
	}
	switch text {
	case NoticeOff:
		return ""
	case "":
		return notice.DefaultText()
	}
	return text
}

// CheckNoticeText returns an error if Discord would refuse the value of a notice's setting as a message.
func CheckNoticeText(text string) error {
	if text != "" && strings.TrimSpace(text) == "" {
		return errors.New("the text is blank: give a text, default, or off")
	}
	if utf8.RuneCountInString(text) > MaxNotice {
		return errors.New("the text is too long: Discord allows a message 2,000 characters")
	}
	return nil
}
