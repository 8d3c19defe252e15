package botnode

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/internal/author/messages"
)

// A button's custom id holds all that a click needs: pagesPrefix, the name, the user, the page and the argument. A
// custom id has at most 100 characters, and these limits follow from that.
const (
	pagesPrefix = "bn.page/"
	maxPageName = 20
	maxPageArg  = 48
	maxPages    = 999_999
	userBase    = 36 // the user's id is written in this base
)

// A slash in the argument would end its segment of the custom id.
var (
	escapeArg   = strings.NewReplacer("%", "%25", "/", "%2F")
	unescapeArg = strings.NewReplacer("%25", "%", "%2F", "/")
)

// Pages registers a message that its user can page through with buttons. render returns one page, counted from 0, and
// the number of pages. It is called for each click, and may be asked for a page past the end if the number of pages has
// shrunk. The buttons keep no state in the bot, so they work after any restart. Only the user who asked can use them.
//
// The returned function show answers an interaction with the first page. Its arg, such as a search term or an id, is
// passed to render for that page and at each click. If arg has more than 48 characters, show returns a [UserError]; "/"
// and "%" count as three characters each.
//
// Pages ping nobody, unless they have AllowedMentions. opts apply to the clicks. The name has at most 20 characters.
func Pages(
	b *Bot, name string, render func(i *Interaction, page int, arg string) (m dgo.MessageCreate, pages int, err error),
	opts ...Option,
) (show func(i *Interaction, arg string) error) {
	if name == "" || utf8.RuneCountInString(name) > maxPageName || strings.ContainsAny(name, "/{}") {
		panic(fmt.Errorf("botnode: Pages: invalid name %q: use 1 to %d characters, without slashes or braces",
			name, maxPageName))
	}
	if render == nil {
		panic(fmt.Errorf("botnode: Pages %q: render function is nil", name))
	}
	p := &pager{name: name, render: render}
	b.With(opts...).Component(pagesPrefix+name+"/{user}/{page}/{arg}", p.click)
	return p.show
}

// pager is what Pages has registered.
type pager struct {
	name   string
	render func(*Interaction, int, string) (dgo.MessageCreate, int, error)
}

func (p *pager) show(i *Interaction, arg string) error {
	if len(arg) > utf8.UTFMax*maxPageArg || utf8.RuneCountInString(escapeArg.Replace(arg)) > maxPageArg {
		return UserError("That is too long. Use at most %d characters.", maxPageArg)
	}
	m, err := p.page(i, 0, arg)
	if err != nil {
		return err
	}
	return i.Respond(m)
}

// click turns the message to the page that the clicked button names.
func (p *pager) click(i *Interaction) error {
	if i.Var("user") != userSegment(i) {
		return UserError("Only the user who asked can turn these pages.")
	}
	number, _ := strconv.Atoi(i.Var("page")) // what isn't a number is the first page
	m, err := p.page(i, max(number, 0), unescapeArg.Replace(strings.TrimPrefix(i.Var("arg"), "=")))
	if err != nil {
		return err
	}
	u := messages.AsUpdate(m)
	u.Files = m.Files
	u.Attachments = &[]dgo.AttachmentUpdate{} // removes the files of the previous page
	return i.UpdateMessage(u)
}

// page returns the page of that number with its buttons, or the last page if there are fewer pages.
func (p *pager) page(i *Interaction, number int, arg string) (dgo.MessageCreate, error) {
	m, pages, err := p.render(i, number, arg)
	for err == nil && number > 0 && number >= pages {
		number = max(pages-1, 0)
		m, pages, err = p.render(i, number, arg)
	}
	if m.AllowedMentions == nil {
		m.AllowedMentions = noMentions()
	}
	if err != nil || pages <= 1 {
		return m, err
	}
	pages = min(pages, maxPages)
	button := func(label string, to int) dgo.ButtonComponent {
		// The "=" is there because an argument can be empty, and a segment of a custom id can't.
		id := fmt.Sprintf("%s%s/%s/%d/=%s", pagesPrefix, p.name, userSegment(i), to, escapeArg.Replace(arg))
		return dgo.NewSecondaryButton(label, id).WithDisabled(to == number || to < 0 || to >= pages)
	}
	m.Components = append(slices.Clip(m.Components), dgo.NewActionRow(
		button("Previous", number-1),
		button(fmt.Sprintf("%d / %d", number+1, pages), number),
		button("Next", number+1),
	))
	return m, nil
}

func userSegment(i *Interaction) string { return strconv.FormatUint(uint64(i.User().ID), userBase) }
