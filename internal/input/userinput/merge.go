package userinput

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// mergeTag is what the parser gives to a key << that isn't in quotes.
const mergeTag = "!!merge"

// merge replaces the merge keys of a mapping by the pairs that they bring, and returns how many those are. The
// mapping's own pairs win, and then the earlier ones.
func merge(n *yaml.Node) (brought int, err error) {
	var own, sources []*yaml.Node
	has := make(map[string]bool)
	for key, value := range Pairs(n) {
		switch {
		case key.Kind != yaml.ScalarNode:
			return 0, errorAt(key, "a YAML key must be a scalar, not a list or mapping")
		case key.Tag != mergeTag:
			own = append(own, key, value)
			has[Text(key)] = true
		default:
			mappings, isValid := mappingsToMerge(value)
			if !isValid {
				return 0, errorAt(key,
					"the key << takes a mapping or a list of mappings; put it in quotes if it is a name")
			}
			sources = append(sources, mappings...)
		}
	}
	n.Content = own
	for _, source := range sources {
		for key, value := range Pairs(source) {
			brought++
			if !has[Text(key)] {
				has[Text(key)] = true
				n.Content = append(n.Content, key, value)
			}
		}
	}
	return brought, nil
}

// mappingsToMerge returns the mappings of a merge key's value, which is a mapping or a list of mappings.
func mappingsToMerge(value *yaml.Node) (mappings []*yaml.Node, isValid bool) {
	mappings = []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		mappings = value.Content
	}
	return mappings, !slices.ContainsFunc(mappings, func(n *yaml.Node) bool { return n.Kind != yaml.MappingNode })
}
