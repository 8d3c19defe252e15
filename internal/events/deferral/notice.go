package deferral

// Notice is the reason for which a node tells the user of an interaction that the worker won't answer.
type Notice uint8

// The reasons for a notice.
const (
	NoNotice    Notice = iota
	Interrupted        // the process that had begun the interaction has ended
	DeadMenu           // no listener has answered a click on a message that is older than the process
)

// DefaultText returns what the user is told unless the bot's owner has chosen another text.
func (n Notice) DefaultText() string {
	if n == DeadMenu {
		return "The bot restarted after it sent this menu, and didn't answer it. Please run the command again."
	}
	return "The bot restarted during this command. It may or may not have taken effect."
}

// NoticeStage is how far the nodes have got with a notice.
type NoticeStage uint8

// The stages of a notice.
const (
	NoticeDue     NoticeStage = iota
	NoticeClaimed             // a node is about to send it
	NoticeOver                // it was sent, or has turned out to be needless or impossible
)

// AwaitsNotice reports whether a node has yet to send the record's notice.
func (r *Record) AwaitsNotice() bool { return r.Notice != NoNotice && r.NoticeStage != NoticeOver }
