package botnodetest_test

import (
	"encoding/json"
	"fmt"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// painter has an overflow menu in a collapsible. Its item opens a form with two color pickers.
func painter() *botnode.Bot {
	const collapsible, colorPicker = 24, 28
	b := botnode.New()
	botnode.Slash(b, "team", "Shows the team", func(i *botnode.Interaction, _ struct{}) error {
		const items = `{"items":[{"label":"Settings","components":[{"type":10,"content":"The red team"},
			{"type":1,"components":[{"type":25,"groups":[{"components":[
				{"type":26,"label":"Paint","custom_id":"paint/red"}]}]}]}]}]}`
		return i.Respond(dgo.MessageCreate{Flags: dgo.MessageFlagIsComponentsV2, Components: []dgo.LayoutComponent{
			dgo.UnknownComponent{ComponentType: collapsible, Data: []byte(items)},
		}})
	})
	b.Component("paint/{team}", func(i *botnode.Interaction) error {
		picker := func(data string) dgo.LayoutComponent {
			return dgo.NewLabel("Color", dgo.UnknownComponent{ComponentType: colorPicker, Data: []byte(data)})
		}
		return i.Modal(dgo.ModalCreate{CustomID: "colors", Title: i.Var("team"), Components: []dgo.LayoutComponent{
			picker(`{"custom_id":"shirt","default":5793266}`), picker(`{"custom_id":"hat","required":false}`),
		}})
	})
	b.Modal("colors", func(i *botnode.Interaction) error {
		text := "picked"
		for _, id := range []string{"shirt", "hat"} {
			picker, _ := i.Submitted().Component(id)
			var picked struct{ Value json.RawMessage }
			if err := json.Unmarshal(picker.(dgo.UnknownComponent).Data, &picked); err != nil {
				return err
			}
			text += fmt.Sprintf(" %s", picked.Value)
		}
		return i.Reply(text)
	})
	return b
}

func TestCollapsiblesOverflowMenusAndColorPickers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, painter)
		tb.Command("team", nil).ExpectContains("Settings").Components("Paint")
		for want, inputs := range map[string]map[string]string{
			"picked 5793266 null": nil,
			"picked 255 65280":    {"shirt": "#0000FF", "hat": "#00ff00"},
		} {
			tb.Click("Paint").ExpectModal("red")
			tb.Submit("colors", inputs).Expect(want)
		}
	})
}
