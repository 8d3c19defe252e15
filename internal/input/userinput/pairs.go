package userinput

import (
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
	yaml3 "go.yaml.in/yaml/v3"
)

// mergeTag is what the parser gives to a key << that isn't in quotes.
const mergeTag = "!!merge"

// pairsOf returns a mapping's own pairs, and those that its merge keys bring. children are its converted keys and
// values.
func pairsOf(n *yaml3.Node, children []ast.Node) (own, merged []*ast.MappingValueNode, err error) {
	for i := 0; i < len(children); i += 2 {
		written := n.Content[i]
		key, isScalar := children[i].(ast.MapKeyNode)
		switch {
		case !isScalar:
			return nil, nil, syntax(written.Line, written.Column, "a YAML key must be a scalar, not a list or mapping")
		case written.Tag == mergeTag:
			more, isValid := pairsToMerge(children[i+1])
			if !isValid {
				return nil, nil, syntax(written.Line, written.Column,
					"the key << takes a mapping or a list of mappings; put it in quotes if it is a name")
			}
			merged = append(merged, more...)
		default:
			at := &token.Position{Line: written.Line, Column: written.Column}
			own = append(own, ast.MappingValue(token.New(":", ":", at), key, children[i+1]))
		}
	}
	return own, merged, nil
}

// pairsToMerge returns the pairs of a merge key's value, which is a mapping or a list of mappings.
func pairsToMerge(value ast.Node) (pairs []*ast.MappingValueNode, isValid bool) {
	mappings := []ast.Node{value}
	if list, isList := value.(*ast.SequenceNode); isList {
		mappings = list.Values
	}
	for _, each := range mappings {
		mapping, isMapping := each.(*ast.MappingNode)
		if !isMapping {
			return nil, false
		}
		pairs = append(pairs, mapping.Values...)
	}
	return pairs, true
}

// withMerged adds each merged pair whose key is still missing, so a mapping's own pairs win, and then the earlier ones.
func withMerged(pairs, merged []*ast.MappingValueNode) []*ast.MappingValueNode {
	if len(merged) == 0 {
		return pairs
	}
	has := map[string]bool{}
	for _, each := range pairs {
		has[Key(each)] = true
	}
	for _, each := range merged {
		if !has[Key(each)] {
			has[Key(each)] = true
			pairs = append(pairs, each)
		}
	}
	return pairs
}
