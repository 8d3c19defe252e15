package api

import "fmt"

// Limits returns rows of the manual's table, like proxy.Limits. The limits are defined in slots.go
// (requests, buffered bytes), body.go (bodies) and handler.go (idempotency keys).
func Limits() [][3]string {
	return [][3]string{
		{
			"request body size",
			fmt.Sprintf("%d MiB; %d MiB for a message without files", maxBody>>20, maxMessage>>20),
			"Request entity too large",
		},
		{
			"requests in flight, including queued ones",
			fmt.Sprintf("%d in total; %d per client key", maxRequests, maxRequestsOfAKey),
			"too many requests in flight",
		},
		{"total size of the request bodies that the proxy buffers for retries",
			fmt.Sprintf("%d MiB", maxBuffered>>20), "too many requests in flight"},
		{"`Botnode-Idempotency-Key`", fmt.Sprintf("%d bytes", maxIdempotency), "Botnode-Idempotency-Key must be 1 to"},
	}
}
