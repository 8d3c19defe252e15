package api

import "fmt"

// Limits returns rows of the manual's table, like proxy.Limits. The limits are defined in underway.go
// (requests, buffered bytes), body.go (bodies) and handler.go (idempotency keys).
func Limits() [][3]string {
	return [][3]string{
		{"a request's body", fmt.Sprintf("%d MiB; a message without files %d MiB", maxBody>>20, maxMessage>>20), "Request entity too large"},
		{"requests under way, waiting included", fmt.Sprintf("%d; of a key %d", maxRequests, maxRequestsOfAKey), "too many requests under way"},
		{"bodies that are held for repeats", fmt.Sprintf("%d MiB", maxBuffered>>20), "too many requests under way"},
		{"`Botnode-Idempotency-Key`", fmt.Sprintf("%d bytes", maxIdempotency), "Botnode-Idempotency-Key has 1 to"},
	}
}
