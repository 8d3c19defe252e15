// Package rest (not public API) is an [http.RoundTripper] for Discord's REST API. It enforces Discord's published
// limits before Discord has to: the buckets, learned from the answers' headers; the global limit; and the count of
// invalid requests that ends in a ban of the IP address (topics/rate-limits.mdx).
//
// Each request passes these steps, in this order:
//
//  1. A new message gets a nonce in its body, by which Discord recognizes a repeat.
//  2. The request is refused if Discord has rejected the token, or if there have been too many invalid requests.
//  3. It waits while Cloudflare bans its route, then in the queue of its bucket, and then for the global limit.
//  4. A request that writes is checked by the gates (Options.Gate and AttemptOptions.Gate), which may forbid it.
//  5. It is sent, and the limiter learns the limits from the answer's headers.
//  6. The caller gets the answer, or the request is sent once more.
//
// A [Limiter] decides whether a request may go now. That is an interface, so that a limiter for the whole cluster can
// take the place of the one for this node.
//
// The package has no list of routes (an unknown one passes like any other), decodes no answer for the
// caller, retries no request that could then act twice, sends the bot's token only to the API's host, and
// never shows a token in an error or a log.
package rest
