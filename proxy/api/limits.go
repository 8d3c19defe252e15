package api

import "fmt"

// Limits returns the rows of the manual's table, as those of package proxy. The limits themselves:
// those of requests and of what is held are in underway.go, of bodies in body.go, of keys in handler.go.
func Limits() [][3]string {
	return [][3]string{
		{"a request's body", fmt.Sprintf("%d MiB; a message without files %d MiB", maxBody>>20, maxMessage>>20), "Request entity too large"},
		{"requests under way, waiting included", fmt.Sprintf("%d; of a key %d", maxRequests, maxRequestsOfAKey), "too many requests under way"},
		{"bodies that are held for repeats", fmt.Sprintf("%d MiB", maxBuffered>>20), "too many requests under way"},
		{"`Botnode-Idempotency-Key`", fmt.Sprintf("%d bytes", maxIdempotency), "Botnode-Idempotency-Key has 1 to"},
	}
}
