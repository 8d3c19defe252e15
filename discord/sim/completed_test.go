package sim_test

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

func TestComponentsGetTheIDsThatAreFree(t *testing.T) {
	onServer(t, free(sim.Options{}), func(t *testing.T, srv *server) {
		a := call(t, srv, "POST", room(srv)+"/messages", m{"components": []m{{"type": 1, "components": []m{
			{"type": 2, "style": 1, "label": "a", "custom_id": "a"},
			{"type": 2, "style": 1, "label": "b", "custom_id": "b", "id": 2},
		}}}})
		want(t, "the row's id", fmt.Sprint(valuesAt(a.body, "components", "id")), "[1]")
		want(t, "the buttons' ids", fmt.Sprint(valuesAt(a.body, "components", "components", "id")), "[3 2]")
	})
}
