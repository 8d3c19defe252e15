package botnode

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/author/stored"
)

func TestValuesThatJSONWouldEmptyAreRefused(t *testing.T) {
	t.Parallel()
	type hidden struct{ text string }
	type shown struct{ Text string }
	type embedding struct{ shown }
	for value, refused := range map[any]bool{
		hidden{"a"}: true, &hidden{}: true, new([]hidden): true, new(map[string]*hidden): true,
		shown{}: false, embedding{}: false, struct{}{}: false, time.Time{}: false, netip.Addr{}: false, 7: false,
	} {
		if err := stored.CheckType(reflect.TypeOf(value)); (err != nil) != refused {
			t.Errorf("%T: %v", value, err)
		}
	}
	if err := Put(&KV{}, "key", hidden{"a"}); !strings.Contains(fmt.Sprint(err), "no exported field") {
		t.Errorf("Put: %v", err)
	}
	defer func() {
		if p := recover(); !strings.Contains(fmt.Sprint(p), "no exported field") {
			t.Errorf("NewTimer: %v", p)
		}
	}()
	NewTimer(New(), "later", func(*Context, hidden) error { return nil })
}
