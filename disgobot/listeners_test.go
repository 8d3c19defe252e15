package disgobot

import (
	"sync"
	"testing"

	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/events"

	"github.com/botnode/botnode"
)

// Listeners of one event wait for nobody who listens to another, whether they came with
// the options or later; and who has gone hears nothing.
func TestListenersRunSideBySide(t *testing.T) {
	const together = 6
	var all sync.WaitGroup
	all.Add(together)
	meet := func(*events.MessageCreate) { // returns when all are there
		all.Done()
		all.Wait()
	}
	client, err := New(botnode.New(), "", bot.WithDefaultGateway(), bot.WithEventListenerFunc(meet))
	if err != nil {
		t.Fatal(err)
	}
	gone := bot.NewListenerFunc(func(*events.MessageCreate) { t.Error("a listener that was removed hears an event") })
	second := make(chan struct{}, together)
	client.AddEventListeners(gone, bot.NewListenerFunc(func(*events.MessageCreate) { second <- struct{}{} }))
	client.RemoveEventListeners(gone)
	var wg sync.WaitGroup
	for range together {
		wg.Go(func() {
			client.EventManager.DispatchEvent(&events.MessageCreate{GenericMessage: &events.GenericMessage{}})
		})
	}
	wg.Wait()
	if n := len(second); n != together {
		t.Errorf("%d events reached the second listener", n)
	}
}

// ownManager is a program's own EventManager, which counts its listeners.
type ownManager struct {
	bot.EventManager
	listeners int
	dispatch  func()
}

func (m *ownManager) AddEventListeners(more ...bot.EventListener) { m.listeners += len(more) }
func (m *ownManager) DispatchEvent(bot.Event)                     { m.dispatch() }

// A listener hears the events that come after it was added, also while an earlier event is still being dispatched.
func TestSharedManagerGetsNewListeners(t *testing.T) {
	own := new(ownManager)
	l := newListeners(own, func() (bot.EventManager, error) { return own, nil })
	heard := -1
	own.dispatch = func() {
		own.dispatch = func() { heard = own.listeners }
		l.AddEventListeners(bot.NewListenerFunc(func(*events.MessageCreate) {}))
		l.DispatchEvent(nil)
	}
	l.DispatchEvent(nil)
	if heard != 1 {
		t.Errorf("the second event had %d listeners", heard)
	}
	if l.DispatchEvent(nil); heard != 1 {
		t.Errorf("the third event had %d listeners", heard)
	}
}
