package clients

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestQuestionsThatAreOnTheirWay: an answer proves nothing to who came after the
// question was asked; a server that ends keeps nobody waiting.
func TestQuestionsThatAreOnTheirWay(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		asked, answers := make(chan struct{}), make(chan error)
		ctx, cancel := context.WithCancel(t.Context())
		a := newSyncer(ctx)
		var wg sync.WaitGroup
		wg.Go(func() {
			a.run(func(context.Context) error {
				asked <- struct{}{}
				return <-answers
			})
		})
		outcome := make(chan error)
		ask := func() { outcome <- a.await(t.Context()) }
		another := func() { // comes while a question is on its way, which is answered then
			t.Helper()
			go ask()
			synctest.Wait()
			answers <- nil
			if err := <-outcome; err != nil {
				t.Error(err)
			}
			<-asked
		}
		go ask()
		<-asked
		another()
		select {
		case err := <-outcome:
			t.Fatalf("it has taken the answer to an older question: %v", err)
		default:
		}
		another()
		cancel()
		if err := <-outcome; !errors.Is(err, errStopping) {
			t.Errorf("when the server ends: %v", err)
		}
		answers <- nil
		wg.Wait()
	})
}
