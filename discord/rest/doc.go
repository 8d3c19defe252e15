// Package rest (not public API) is an [http.RoundTripper] for Discord's REST API. It enforces Discord's published
// limits before Discord has to: the buckets, learned from the answers' headers; the global limit; and the count of
// invalid requests that ends in a ban of the IP address (topics/rate-limits.mdx).
//
// One request passes, in this order:
//
//	refusals (dead token, too many invalid requests) -> nonce in the body
//	-> the bucket's queue -> the global limit -> the gate -> the wire
//	-> what the answer teaches -> the caller, or once more
//
// The decision "may this request go now" is behind [Limiter], so that a limiter
// for the whole cluster can take the place of the one for this node.
//
// The package has no list of routes (an unknown one passes like any other), decodes no answer for the
// caller, retries no request that could then act twice, sends the bot's token only to the API's host, and
// never shows a token in an error or a log.
package rest
