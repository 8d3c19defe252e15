// Package component walks the components of a message or a modal (components/reference.mdx). It knows the fields in
// which they nest, and no types, so it also finds the components that Discord adds later.
package component

// nesting lists the fields that have components, in the order in which users see those. The items of a collapsible and
// the groups of an overflow menu have no type: they are no components, but contain some.
var nesting = []string{"components", "accessory", "component", "items", "groups"}

// All returns the components in decoded JSON, each followed by those inside it. value is a component or a list of
// them. The maps are those of value, so a change to one changes value.
func All(value any) (all []map[string]any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			all = append(all, All(element)...)
		}
	case map[string]any:
		if value["type"] != nil {
			all = append(all, value)
		}
		for _, field := range nesting {
			all = append(all, All(value[field])...)
		}
	}
	return all
}
