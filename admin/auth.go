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
	"github.com/botnode/botnode/internal/tries"
)

// door authenticates and authorizes requests.
type door struct {
	own      string // ServerOptions.Token
	insecure bool
	tokens   *clusterTokens
	wrong    tries.Wrong // wrong tokens, counted by address
}

// guard rejects requests whose sender lacks the given right.
//
// A request with the node's own token, or with one of the cluster's, has that token's right. If
// neither the node nor the cluster has a token, any client that reaches the address has all rights,
// unless another site's web page caused the request.
func (d *door) guard(right fsm.AdminRight, next http.Handler) http.Handler {
	open := sameSite(next)
	if !d.insecure {
		open = sameSite(byAddress(next))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		has, shown, err := d.rightOf(r)
		switch {
		case err != nil:
		case !has.Covers(right):
			err = forbidden(right)
		case shown:
			next.ServeHTTP(w, withRight(r, has))
			return
		default:
			open.ServeHTTP(w, withRight(r, has))
			return
		}
		if kindOf(err).status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Bearer realm="botnode"`)
		}
		writeError(w, err)
	})
}

func forbidden(right fsm.AdminRight) error {
	return WithHint(fmt.Errorf("%w: it takes the right %s", ErrForbidden, right),
		"`botnode admin-token list` shows what each token may do; somebody with the right admin can make another")
}

// rightOf returns the sender's right, and whether it comes from a token.
func (d *door) rightOf(r *http.Request) (right fsm.AdminRight, shown bool, err error) {
	header := r.Header.Get("Authorization")
	if header == "" {
		if d.own == "" && !d.tokens.any() {
			return fsm.AdminAll, false, nil
		}
		return 0, false, WithHint(ErrUnauthorized, hintToken)
	}
	scheme, token, _ := strings.Cut(header, " ")
	token = strings.TrimSpace(token)
	if !strings.EqualFold(scheme, "Bearer") {
		return 0, false, WithHint(ErrUnauthorized, hintToken)
	}
	// The cluster's tokens can't be guessed, so they skip the rate limit: wrong guesses from the
	// same address don't lock out a valid token.
	if right, ok := d.tokens.right(token); ok {
		return right, true, nil
	}
	if d.own == "" && !d.tokens.any() {
		return fsm.AdminAll, false, nil // any token passes where none is required
	}
	now := time.Now()
	if !d.wrong.May(r.RemoteAddr, now) {
		return 0, false, WithHint(ErrTooManyTries, "wait a minute")
	}
	own := d.own != "" && sameToken(token, d.own)
	if own && !d.tokens.made(token) {
		return fsm.AdminAll, true, nil
	}
	if right, ok := d.newRight(r, token); ok {
		return right, true, nil
	}
	if own && !d.tokens.state.CaughtUp() {
		return 0, false, WithHint(errBehind(), "ask again, or another node; without a quorum this one can't know the cluster's tokens: its log says which nodes are silent, and a BOTNODE_ADMIN_TOKEN of your own opens its status")
	}
	if d.wrong.Count(r.RemoteAddr, now) {
		d.tokens.log.Warn("a request to the admin API had a wrong token; others in this minute aren't reported",
			zap.String("code", "admin_token_refused"), zap.String("remote", r.RemoteAddr), zap.String("path", r.URL.Path))
	}
	if own {
		return 0, false, WithHint(ErrUnauthorized, hintOwn)
	}
	return 0, false, WithHint(ErrUnauthorized, hintToken)
}

// newRight looks for a token that may be newer than what this node has applied.
func (d *door) newRight(r *http.Request, token string) (fsm.AdminRight, bool) {
	ctx, cancel := context.WithTimeout(r.Context(), syncTimeout)
	defer cancel()
	if d.tokens.state.Sync(ctx) != nil {
		return 0, false
	}
	return d.tokens.right(token)
}

// syncTimeout bounds the wait for catching up when a token is unknown.
const syncTimeout = time.Second

const hintToken = "set BOTNODE_ADMIN_TOKEN, or BOTNODE_ADMIN_TOKEN_FILE, to an admin token of the cluster, or to the token that the node was started with"

// hintOwn is for a node that was started with a token issued by the cluster. Such a token has only
// the right it was issued with, and only while it is valid.
const hintOwn = "the token that this node was started with is one of the cluster's, and was revoked or has expired: use another one; if there is none, start the node again without a token"

// sameToken compares digests, so that not even the token's length can be measured.
func sameToken(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}

// rightKey is the key of a request's right in its context.
type rightKey struct{}

func withRight(r *http.Request, right fsm.AdminRight) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), rightKey{}, right))
}

// needs checks a right that this request requires beyond its route's.
func (q *request) needs(right fsm.AdminRight) error {
	if has, _ := q.Context().Value(rightKey{}).(fsm.AdminRight); !has.Covers(right) {
		return forbidden(right)
	}
	return nil
}

// byAddress accepts only requests whose Host is an IP address or localhost. Otherwise a web page
// could point its own name at this node (DNS rebinding), and its requests would look same-site.
func byAddress(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = r.Host
		}
		host = strings.Trim(host, "[]")
		if _, err := netip.ParseAddr(host); err != nil && host != "localhost" && host != "" {
			writeError(w, WithHint(ErrUnauthorized, "without a token the node is reached by its address or as localhost alone, not as "+host))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// sameSite keeps other web pages in the operator's browser from sending requests to a node that
// needs no token. It relies on the browser to report a request's origin.
func sameSite(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if foreign(r) {
			writeError(w, WithHint(ErrUnauthorized, "requests of other web sites are refused"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// foreign reports whether a page of another site, or of another port, made a browser send
// a request.
func foreign(r *http.Request) bool {
	// net/http allows all cross-origin reads, but here reads expose keys and values, so check as a POST.
	as := *r
	as.Method = http.MethodPost
	return http.NewCrossOriginProtection().Check(&as) != nil
}
