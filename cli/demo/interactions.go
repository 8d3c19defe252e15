package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
)

const (
	// reportLead is how long /report has run when its process is killed.
	reportLead = time.Second
	// readingTime is how long the user looks at a menu. A bot begins its collector only when Discord has answered the
	// menu's request, so no bot would get a click that came at once.
	readingTime = 1500 * time.Millisecond
	// Discord's numbers for the type of an interaction with a component, and for the type of component that a button
	// is.
	typeClick, typeButton = 3, 2
)

// commandAcrossKill kills the bot in the middle of a slash command, whose user then gets the notice.
func (w *workerShow) commandAcrossKill(ctx context.Context) error {
	from := time.Now()
	command, err := w.srv.Interact(sim.Interact{Name: "report"})
	if err != nil {
		return fmt.Errorf("/report: %w", err)
	}
	w.screen.event(from, "a user", "runs /report, which takes the bot 2 s")
	if err := w.wait(ctx, reportLead); err != nil {
		return err
	}
	return w.incident(ctx, "kill -9 of the bot", func(n *node) error {
		if err := w.killCopy(n); err != nil {
			return err
		}
		notice, err := w.expectAnswer(ctx, command, deferral.Interrupted.DefaultText())
		if err != nil {
			return fmt.Errorf("/report: %w", err)
		}
		w.screen.event(notice.At, "a user", "is told: %q", notice.Content)
		return nil
	})
}

// deployDuringMenu deploys while a menu is in use. Only the process that wrote the menu knows its page.
func (w *workerShow) deployDuringMenu(ctx context.Context) error {
	command, err := w.srv.Interact(sim.Interact{Name: "menu"})
	if err != nil {
		return fmt.Errorf("/menu: %w", err)
	}
	menu, err := w.expectAnswer(ctx, command, "Page 1")
	if err != nil {
		return fmt.Errorf("/menu: %w", err)
	}
	w.screen.event(menu.At, "a user", "opens /menu and sees %q; its collector is in the bot's memory", menu.Content)
	return w.incident(ctx, "worker restart", func(n *node) error {
		if err := w.beginDeploy(ctx, n); err != nil {
			return err
		}
		if err := w.wait(ctx, readingTime); err != nil {
			return err
		}
		if err := w.clickNext(ctx, menu); err != nil {
			return fmt.Errorf("the click during the deploy: %w", err)
		}
		w.screen.event(time.Now(), "a user", `clicks Next and sees "Page 2": the old process serves as usual`)
		return nil
	})
}

// clickNext clicks the button of a menu, and waits until its channel shows the second page.
func (w *workerShow) clickNext(ctx context.Context, menu sim.Posted) error {
	_, err := w.srv.Interact(sim.Interact{
		Type: typeClick, Channel: menu.Channel, Message: menu.ID,
		Data: map[string]any{"component_type": typeButton, "custom_id": "next"},
	})
	ctx, cancel := context.WithTimeoutCause(ctx, workerGrace, errors.New("the menu still shows its first page"))
	defer cancel()
	turned := func(message json.RawMessage) bool { return bytes.Contains(message, []byte(`"Page 2"`)) }
	for err == nil && !slices.ContainsFunc(w.srv.History(menu.Channel), turned) {
		err = w.wait(ctx, pollEvery)
	}
	return err
}

// expectAnswer waits for the answer to an interaction, and checks its text.
func (w *workerShow) expectAnswer(ctx context.Context, sent *sim.Interacted, want string) (sim.Posted, error) {
	ctx, cancel := context.WithTimeout(ctx, workerGrace)
	defer cancel()
	// On a slow machine, a node defers the interaction, and a stub comes before the bot's answer.
	answer, err := w.srv.Ledger().WaitPosted(ctx, 0, func(p sim.Posted) bool {
		return p.Interaction == sent.ID && p.Content != deferral.Stub
	})
	if err != nil {
		return answer, fmt.Errorf("no answer: %w", err)
	}
	if answer.Content != want {
		return answer, fmt.Errorf("the answer is %q, not %q", answer.Content, want)
	}
	return answer, nil
}
