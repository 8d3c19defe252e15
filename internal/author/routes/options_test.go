package routes

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
)

func TestOptionsOfAnotherVersion(t *testing.T) {
	t.Parallel()
	options := []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionInt{Name: "amount", Required: true, MinValue: new(1)},
		dgo.ApplicationCommandOptionFloat{Name: "fee"},
		dgo.ApplicationCommandOptionRole{Name: "to"},
		dgo.ApplicationCommandOptionString{Name: "note",
			Choices: []dgo.ApplicationCommandOptionChoiceString{{Value: "rent"}}},
	}
	pay := dgo.ApplicationCommandOptionSubCommand{Name: "pay", Options: options}
	routes := New[string]()
	routes.Define(dgo.SlashCommandCreate{Name: "pay", Options: options})
	routes.Define(dgo.SlashCommandCreate{Name: "bank", Options: []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionSubCommandGroup{Name: "my",
			Options: []dgo.ApplicationCommandOptionSubCommand{pay}}, pay,
	}})
	const amount = `{"name":"amount","type":4,"value":7}`
	for given, want := range map[string]string{
		amount: "",
		amount + `,{"name":"note","type":3,"value":"rent"}`: "",
		amount + `,{"name":"note","type":3,"value":"gift"}`: "", // the command's function checks choices and ranges
		`{"name":"amount","type":4,"value":-7}`:             "",
		amount + `,{"name":"fee","type":4,"value":1}`:       "",
		amount + `,{"name":"to","type":9,"value":"6"}`:      "",
		`{"name":"coins","type":4,"value":7}`:               `unknown option "coins"`,
		amount + `,{"name":"dry","type":5,"value":true}`:    `unknown option "dry"`,
		``:                                       `"amount" is missing`,
		`{"name":"amount","type":3,"value":"7"}`: `"amount" has Discord option type 3`,
		`{"name":"amount","type":10,"value":0.5}`:      `"amount" has Discord option type 10`,
		amount + `,{"name":"to","type":6,"value":"5"}`: `"to" has Discord option type 6`,
		amount + `,{"name":"to","type":3,"value":"x"}`: `"to" has Discord option type 3`,
		amount + `,{"name":"note","type":4,"value":1}`: `"note" has Discord option type 4`,
	} {
		for _, form := range []string{
			`"name":"pay","options":[%s]`,
			`"name":"bank","options":[{"name":"pay","type":1,"options":[%s]}]`,
			`"name":"bank","options":[{"name":"my","type":2,"options":[{"name":"pay","type":1,"options":[%s]}]}]`,
		} {
			var data dgo.SlashCommandInteractionData
			raw := `{"resolved":{"users":{"5":{"id":"5"}},"roles":{"6":{"id":"6"}}},` + fmt.Sprintf(form, given) + `}`
			if err := json.Unmarshal([]byte(raw), &data); err != nil {
				t.Fatal(err)
			}
			err := routes.CheckOptions(dgo.ApplicationCommandInteraction{Data: data})
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", raw, err, want)
			}
		}
	}
}
