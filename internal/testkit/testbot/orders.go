package testbot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/botnode/botnode"
)

// PaymentsURL names the variable with the address of a paid service. A POST to /N there charges order N, and returns
// the charge's id. While the service works on a request's Idempotency-Key, it answers another one with 409.
const PaymentsURL = "TALLYBOT_PAYMENTS"

// SentHeader tells the service when a request was sent, in Unix nanoseconds.
const SentHeader = "Sent"

// paymentTimeout ends a call whose connection has died.
const paymentTimeout = 5 * time.Second

var errInProgress = errors.New("the service still works on this key")

// payments is a client of the paid service.
type payments struct {
	url    string
	client *http.Client
}

func newPayments(p *Process, url string) *payments {
	// On a connection that it has used before, Go would by itself resend a request with an Idempotency-Key.
	transport := &http.Transport{DialContext: p.DialContext, DisableKeepAlives: true}
	return &payments{url: url, client: &http.Client{Transport: transport, Timeout: paymentTimeout}}
}

// order is a slow handler. It writes a key that all orders write, so it often runs again after a conflict. Its step
// pays and sends a picture. Then the handler sends a receipt to the same channel, and announces a confirmation. If the
// message has the word "once", the handler would rather go without the payment than call the service twice.
func (p *payments) order(c *botnode.Context, m message) error {
	kv := c.KV()
	if err := countByReading(c, "order/count"); err != nil {
		return err
	}
	var options []botnode.StepOption
	if m.has("once") {
		options = append(options, botnode.AtMostOnce())
	}
	charge, err := botnode.Step(c, "pay", func(ctx context.Context, key string) (string, error) {
		charge, err := p.charge(ctx, m.n, key)
		if err != nil {
			return "", err
		}
		return charge, answer(c, "picture", m)
	}, options...)
	if errors.Is(err, botnode.ErrInterrupted) {
		charge = "interrupted"
	} else if err != nil {
		return err
	}
	if err := kv.Put("order/charge/"+strconv.Itoa(m.n), []byte(charge)); err != nil {
		return err
	}
	if err := answer(c, "receipt", m); err != nil {
		return err
	}
	return c.Announcef("confirmation %d", m.n)
}

// countByReading adds 1 to a key by reading and then writing it, so that it conflicts with other handlers that do the
// same.
func countByReading(c *botnode.Context, key string) error {
	count, err := botnode.Get[int](c.KV(), key)
	if err != nil {
		return err
	}
	return c.KV().Put(key, []byte(strconv.Itoa(count+1)))
}

func (p *payments) charge(ctx context.Context, order int, key string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url+"/"+strconv.Itoa(order), nil)
	if err != nil {
		return "", err
	}
	request.Header.Set("Idempotency-Key", key)
	request.Header.Set(SentHeader, strconv.FormatInt(time.Now().UnixNano(), 10))
	response, err := p.client.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return "", err
	case response.StatusCode == http.StatusConflict:
		return "", botnode.RetryAfter(errInProgress, time.Second/2)
	case response.StatusCode != http.StatusOK:
		return "", fmt.Errorf("the service answers %s", response.Status)
	}
	return string(body), nil
}
