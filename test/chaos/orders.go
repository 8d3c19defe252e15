//go:build unix

package chaos

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// orderPrefix begins the keys that the handler of orders writes.
const orderPrefix = "order/"

// interrupted is what the bot stores in place of a charge if a step under AtMostOnce has left no result.
const interrupted = "interrupted"

// isOrder reports whether message n is also an order, which a slow handler pays for in a step. The divisor has no
// factor in common with the number of shards, so that the orders of all nodes conflict.
func (o options) isOrder(n int) bool { return o.hasOrders() && n%(o.rate+1) == 0 }

// isPaidAtMostOnce reports whether the step of order n has AtMostOnce.
func (o options) isPaidAtMostOnce(n int) bool { return o.isOrder(n) && n/(o.rate+1)%4 == 0 }

// hasOrders reports whether the run has orders and commands. A soak's store must not grow, and a load is about speed.
func (o options) hasOrders() bool { return !o.soak && o.flood == 0 }

// judgeOrders compares what users were shown, what the service has charged and what the store has.
func (r *run) judgeOrders(ctx context.Context, fates []fate) {
	shown := r.posts()
	stored := r.keys(ctx, orderPrefix)
	committed := 0
	for _, m := range fates {
		if !r.o.isOrder(m.n) {
			continue
		}
		o := order{fate: m, r: r, shown: shown, calls: r.payments.callsOf(m.n)}
		o.charge = stored[fmt.Sprint(orderPrefix, "charge/", m.n)]
		if o.charge != "" {
			committed++
		}
		r.result.calls += len(o.calls)
		for _, problem := range slices.Concat(o.judgeMessages(), o.judgePayment()) {
			r.violate("order %d of %.1fs: %s", m.n, r.since(m.at), problem)
		}
	}
	r.result.orders = committed
	if count, _ := strconv.Atoi(stored[orderPrefix+"count"]); count != committed { // 0 if there is no such key
		r.violate("%d orders are stored, and counted as %d", committed, count)
	}
}

// order is all that is known about one order.
type order struct {
	fate
	r      *run
	shown  posts
	calls  []call
	charge string // as the store has it; "" for none
}

// mayBeRepeated reports whether a backup that was restored lacks the end of the order's work.
func (o *order) mayBeRepeated() bool {
	confirmed := o.shown.of("confirmation", o.n)
	return o.r.restoredMeanwhile(o.at, confirmed)
}

func (o *order) judgeMessages() (problems []string) {
	if o.counts != (o.charge != "") {
		problems = append(problems, fmt.Sprintf("its message counts: %v; its stored charge is %q", o.counts, o.charge))
	}
	for _, word := range []string{"picture", "receipt", "confirmation"} {
		times := len(o.shown.of(word, o.n))
		mayLackPicture := word == "picture" && o.charge == interrupted
		required := o.counts && !mayLackPicture
		// A restore takes back the memory that an announcement was sent.
		mayBeTwice := word == "confirmation" && o.mayBeRepeated()
		isMissing := required && times == 0
		isDoubled := times > 1 && !mayBeTwice
		if isMissing || isDoubled {
			problems = append(problems, fmt.Sprintf("its %s is shown %d times", word, times))
		}
	}
	if len(o.shown.of("confirmation", o.n)) > 0 && o.charge == "" && !o.undone {
		problems = append(problems, "its confirmation was announced, though its writes haven't committed")
	}
	return problems
}

func (o *order) judgePayment() (problems []string) {
	atMostOnce := o.r.o.isPaidAtMostOnce(o.n)
	if slices.ContainsFunc(o.calls, func(c call) bool { return c.charge != o.calls[0].charge }) {
		problems = append(problems, fmt.Sprintf("it was charged under several keys: %v", o.calls))
	}
	isTheServices := len(o.calls) > 0 && o.charge == o.calls[0].charge
	isInterrupted := atMostOnce && o.charge == interrupted
	if o.charge != "" && !isTheServices && !isInterrupted {
		problems = append(problems, fmt.Sprintf("the store has %q, and the service %v", o.charge, o.calls))
	}
	if o.mayBeRepeated() {
		return problems
	}
	if atMostOnce && len(o.calls) > 1 {
		problems = append(problems, fmt.Sprintf("its step has AtMostOnce, and was called %d times", len(o.calls)))
	}
	// The receipt follows the step's result. The clocks of real processes may have jumped.
	followsReceipt := func(c call) bool { return o.shown.before("receipt", o.n, c.sent) }
	if o.r.o.virtual && slices.ContainsFunc(o.calls, followsReceipt) {
		problems = append(problems, "its step was called again after it had returned its result")
	}
	return problems
}

// commitTime is generous for the time between a handler's last request and its commit, while a majority can talk.
const commitTime = 2 * time.Second

// restoredMeanwhile reports whether a restore came after some work began, with a backup that may lack the end of that
// work. ends are the times at which the work's last message was shown.
func (r *run) restoredMeanwhile(began time.Time, ends []time.Time) bool {
	return slices.ContainsFunc(r.restorations(), func(x *restoration) bool {
		isInBackup := len(ends) > 0 && r.majorityTalkedBetween(ends[0], x.saved.from) >= commitTime
		return began.Before(x.restored.to) && !isInBackup
	})
}
