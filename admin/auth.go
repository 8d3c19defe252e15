package admin

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/internal/network/connlimit"
	"github.com/botnode/botnode/internal/network/sockowner"
	"github.com/botnode/botnode/internal/operator/access"
	"github.com/botnode/botnode/internal/operator/errs"
)

// authenticator authenticates and authorizes requests.
type authenticator struct {
	nodeToken string // ServerOptions.Token
	insecure  bool
	tokens    *clusterTokens
	failures  authlimit.Limiter // wrong tokens, counted by address
}

// require rejects requests whose sender lacks the given right.
//
// A request with the node's own token, or with a token that the cluster has issued, has that token's right. If neither
// the node nor the cluster has a token, the node's own account and root have the admin right, unless a web page of
// another site caused the request.
func (a *authenticator) require(right fsm.AdminRight, next http.Handler) http.Handler {
	open := sameSite(next)
	if !a.insecure {
		open = sameSite(requireIPHost(next))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		has, byToken, err := a.rightOf(r)
		switch {
		case err != nil:
			writeAuthError(w, err)
		case !has.Covers(right):
			writeAuthError(w, a.refusal(right))
		case byToken:
			next.ServeHTTP(w, withRight(r, has))
		default:
			open.ServeHTTP(w, withRight(r, has))
		}
	})
}

// writeAuthError rejects a request. If the token is missing or invalid, the response says how to send a token.
func writeAuthError(w http.ResponseWriter, err error) {
	if errs.ToAPI(err).Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Bearer realm="botnode"`)
	}
	writeError(w, err)
}

// refusal is the error for a sender who lacks a route's right.
func (a *authenticator) refusal(right fsm.AdminRight) error {
	if right != fsm.AdminDeploy {
		return forbidden(right)
	}
	err := fmt.Errorf("%w: this request requires a token with the deploy right, which admin doesn't include",
		errs.ErrForbidden)
	switch {
	case a.tokens.any():
		return errs.WithHint(err, access.HintDeploy)
	case !a.tokens.state.CaughtUp():
		return errBehind()
	}
	return errs.WithHint(err, access.HintFirstDeploy)
}

func forbidden(right fsm.AdminRight) error {
	return errs.WithHint(fmt.Errorf("%w: this request requires a token with the %s right", errs.ErrForbidden, right),
		"`botnode admin-token list` shows each token's right; creating a token requires the admin right")
}

// rightOf returns the sender's right, and whether it comes from a token.
func (a *authenticator) rightOf(r *http.Request) (right fsm.AdminRight, byToken bool, err error) {
	header := r.Header.Get("Authorization")
	if header == "" {
		if a.nodeToken == "" && !a.tokens.any() {
			return a.rightOfAccount(r)
		}
		return 0, false, errs.WithHint(errs.ErrUnauthorized, hintToken)
	}
	scheme, token, _ := strings.Cut(header, " ")
	token = strings.TrimSpace(token)
	if !strings.EqualFold(scheme, "Bearer") {
		return 0, false, errs.WithHint(errs.ErrUnauthorized, hintToken)
	}
	// The cluster's tokens can't be guessed, so they skip the rate limit: wrong guesses from the
	// same address don't lock out a valid token.
	if right, ok := a.tokens.right(token); ok {
		return right, true, nil
	}
	if a.nodeToken == "" && !a.tokens.any() {
		return a.rightOfAccount(r) // a token is ignored where none is required
	}
	now := time.Now()
	if !a.failures.Allow(r.RemoteAddr, now) {
		return 0, false, errs.WithHint(errs.ErrTooManyTries, "wait a minute")
	}
	own := a.nodeToken != "" && sameToken(token, a.nodeToken)
	if own && !a.tokens.issued(token) {
		return fsm.AdminAll, true, nil
	}
	if right, ok := a.rightAfterSync(r, token); ok {
		return right, true, nil
	}
	if own && !a.tokens.state.CaughtUp() {
		return 0, false, errs.WithHint(errBehind(),
			"retry, or use another node: this node needs a quorum to verify admin tokens. "+
				"The node's log lists the unreachable nodes. To get its status without a quorum, "+
				"restart it with BOTNODE_ADMIN_TOKEN set to a new secret, and send that secret as your token")
	}
	if a.failures.Fail(r.RemoteAddr, now) { // a guess counts and is logged, whatever the answer is
		a.tokens.log.Warn("rejected an admin API request with an unknown token (logged once a minute)",
			zap.String("code", "admin_token_refused"), zap.String("remote", r.RemoteAddr),
			zap.String("path", r.URL.Path))
	}
	if !a.tokens.state.CaughtUp() {
		return 0, false, errBehind() // the token may be in an entry that this node hasn't applied
	}
	if own {
		return 0, false, errs.WithHint(errs.ErrUnauthorized, hintNodeToken)
	}
	return 0, false, errs.WithHint(errs.ErrUnauthorized, hintToken)
}

// rightOfAccount is rightOf for a node that requires no token.
func (a *authenticator) rightOfAccount(r *http.Request) (right fsm.AdminRight, byToken bool, err error) {
	if a.insecure {
		return fsm.AdminAll, false, nil
	}
	if err := sockowner.CheckCaller(connlimit.Of(r.Context())); err != nil {
		return 0, false, errs.WithHint(fmt.Errorf("%w: %w", errs.ErrUnauthorized, err), access.HintOtherAccount)
	}
	return fsm.AdminAll, false, nil
}

// rightAfterSync catches up with the cluster and then looks the token up, because the token may have been issued after
// the last entry that this node has applied.
func (a *authenticator) rightAfterSync(r *http.Request, token string) (fsm.AdminRight, bool) {
	ctx, cancel := context.WithTimeout(r.Context(), syncTimeout)
	defer cancel()
	if a.tokens.state.Sync(ctx) != nil {
		return 0, false
	}
	return a.tokens.right(token)
}

// syncTimeout limits the wait for catching up with the cluster, in requests that can also go on without having caught
// up.
const syncTimeout = time.Second

// syncBriefly waits until the node has applied all that is committed, but gives up after syncTimeout.
func (q *request) syncBriefly() {
	ctx, cancel := context.WithTimeout(q.Context(), syncTimeout)
	defer cancel()
	_ = q.state.Sync(ctx)
}

const hintToken = "set BOTNODE_ADMIN_TOKEN or BOTNODE_ADMIN_TOKEN_FILE to a token from `botnode admin-token create`, " +
	"or to the token that the node was started with"

// hintNodeToken is for a node that was started with a token issued by the cluster. Such a token has only
// the right it was issued with, and only while it is valid.
const hintNodeToken = "the admin token that this node was started with is revoked or expired: " +
	"use another admin token. " +
	"If the cluster has no admin tokens left, restart the node without BOTNODE_ADMIN_TOKEN or BOTNODE_ADMIN_TOKEN_FILE"

// sameToken compares two tokens in constant time. It compares their hashes, so that the time doesn't even reveal a
// token's length.
func sameToken(a, b string) bool {
	x := sha256.Sum256([]byte(a))
	y := sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}

// rightKey is the key of a request's right in its context.
type rightKey struct{}

func withRight(r *http.Request, right fsm.AdminRight) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), rightKey{}, right))
}

// needs returns an error unless the sender has a right. It is for requests that require more than their route does.
func (q *request) needs(right fsm.AdminRight) error {
	if has, _ := q.Context().Value(rightKey{}).(fsm.AdminRight); !has.Covers(right) {
		return forbidden(right)
	}
	return nil
}

// requireIPHost accepts only requests whose Host is an IP address or localhost. Otherwise a web page
// could point its own name at this node (DNS rebinding), and its requests would look same-site.
func requireIPHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = r.Host
		}
		host = strings.Trim(host, "[]")
		if _, err := netip.ParseAddr(host); err != nil && host != "localhost" && host != "" {
			writeError(w, errs.WithHint(errs.ErrUnauthorized,
				"this node has no admin token, so it accepts only an IP address or localhost as the URL's host, "+
					"not "+host))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// sameSite keeps other web pages in the operator's browser from sending requests to a node that
// needs no token. It relies on the browser to report a request's origin.
func sameSite(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if crossOrigin(r) {
			writeError(w, errs.WithHint(errs.ErrUnauthorized, "cross-origin requests are not allowed"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// crossOrigin reports whether a page of another site, or of another port, made a browser send
// a request.
func crossOrigin(r *http.Request) bool {
	// net/http allows all cross-origin reads, but here reads expose keys and values, so check as a POST.
	as := *r
	as.Method = http.MethodPost
	return http.NewCrossOriginProtection().Check(&as) != nil
}
