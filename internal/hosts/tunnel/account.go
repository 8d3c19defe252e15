package tunnel

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// otherAccounts prints who has a socket at 127.0.0.1 and the port $2, unless that is the service $1, root or the login.
// It looks only when its input has ended. A host without that service has no account to compare with.
const otherAccounts = `service=$(id -u "$1" 2>/dev/null) || exit 0
cat >/dev/null
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
	awk -v address="$(printf '0100007F:%04X$' "$2")" -v service="$service" -v login="$(id -u)" \
		'$2 ~ address && $10 != 0 && $8 != 0 && $8 != service && $8 != login { print $8; exit }'`

// checkAccount returns an error if another account of a host has answered at the node's port, as it could while the
// node is down. The script is started before the answer has come, to save round trips.
func checkAccount(ctx context.Context, n Node, answered <-chan struct{}) error {
	var uid strings.Builder
	err := ssh.Run(ctx, n.Host, ssh.Script{
		Text: otherAccounts, Args: []string{n.Instance.Name(), n.Instance.AdminPort()},
		Stdin: endsAt(answered), Stdout: &uid, IsImpatient: true,
	})
	if err != nil || uid.Len() == 0 {
		return err
	}
	return errs.WithHint(
		fmt.Errorf("the account with the uid %s listens on %s in the node's place, so no token was sent",
			strings.TrimSpace(uid.String()), n.Instance.AdminAddr()),
		"`sudo ss -ltnp` on the host names the process. End it, and run `botnode setup`")
}

// endsAt is an empty input that ends when the channel is closed.
type endsAt <-chan struct{}

// Read implements io.Reader.
func (e endsAt) Read([]byte) (int, error) {
	<-e
	return 0, io.EOF
}
