package released

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// flattener writes the API of several packages as the declarations of one, in which admin.Shard is Admin_Shard.
// apidiff follows an alias only within a package, and compares the types of other packages only by name.
type flattener struct {
	module  string
	own     map[string]*types.Package // by prefix
	imports map[string]string         // paths of other modules' packages, by name
	decls   map[string]string         // by flat name
	named   []types.Object            // own types that the declarations name, in order, with repeats
}

// flatten declares the roots. Types up to depth steps away from them get their fields and methods; further ones keep
// only their name, kind and comparability.
func flatten(module string, roots []types.Object, depth int) string {
	f := flattener{module: module, own: map[string]*types.Package{}, imports: map[string]string{}}
	f.decls = map[string]string{}
	for step := 0; len(roots) > 0; step++ {
		for _, o := range roots {
			if name := f.name(o); f.decls[name] == "" {
				f.decls[name] = f.declare(name, o, step <= depth)
			}
		}
		roots, f.named = f.named, nil
	}
	var b strings.Builder
	b.WriteString("package api\n")
	for _, name := range slices.Sorted(maps.Keys(f.imports)) {
		fmt.Fprintf(&b, "import %s %q\n", name, f.imports[name])
	}
	for _, name := range slices.Sorted(maps.Keys(f.decls)) {
		b.WriteString(f.decls[name])
	}
	return b.String()
}

var (
	notInName = regexp.MustCompile(`\W`)
	// resultName is what the compiler calls an unnamed result in a function that ranges over a function.
	resultName = regexp.MustCompile(`#rv\d+`)
	ownName    = regexp.MustCompile(`@(\w+)\.(\w+)`)
)

// qualifier marks the module's own packages with @.
func (f *flattener) qualifier(p *types.Package) string {
	dir, own := strings.CutPrefix(p.Path(), f.module)
	if !own {
		name := notInName.ReplaceAllString(strings.TrimPrefix(p.Path(), "github.com/"), "_")
		f.imports[name] = p.Path()
		return name
	}
	prefix := "Botnode"
	if dir != "" {
		prefix = strings.ToUpper(dir[1:2]) + notInName.ReplaceAllString(dir[2:], "_")
	}
	f.own[prefix] = p
	return "@" + prefix
}

// name returns the flat name of an object. It is exported if a program of another module can write the real one.
func (f *flattener) name(o types.Object) string {
	name := f.qualifier(o.Pkg())[1:] + "_" + o.Name()
	if !o.Exported() || strings.Contains(o.Pkg().Path(), "/internal/") {
		return "_" + name
	}
	return name
}

func (f *flattener) text(t types.Type) string {
	text := resultName.ReplaceAllString(types.TypeString(t, f.qualifier), "_")
	return ownName.ReplaceAllStringFunc(text, func(s string) string {
		m := ownName.FindStringSubmatch(s)
		o := f.own[m[1]].Scope().Lookup(m[2])
		f.named = append(f.named, o)
		return f.name(o)
	})
}

func (f *flattener) signature(t types.Type) string { return strings.TrimPrefix(f.text(t), "func") }

func (f *flattener) declare(name string, o types.Object, members bool) string {
	switch o := o.(type) {
	case *types.Const:
		value, typ := o.Val().ExactString(), " "+f.text(o.Type())
		if o.Val().Kind() == constant.Float {
			value += ".0" // of a fraction's denominator
		}
		if strings.HasPrefix(typ, " untyped") {
			typ = ""
		}
		return fmt.Sprintf("const %s%s = %s\n", name, typ, value)
	case *types.Var:
		return fmt.Sprintf("var %s %s\n", name, f.text(o.Type()))
	case *types.Func:
		return fmt.Sprintf("func %s%s {}\n", name, f.signature(o.Type()))
	}
	if name == "Admin_Backend" {
		return "type Admin_Backend struct{}\n" // the node's side of the server; admin's client and types are released
	}
	named, defined := o.Type().(*types.Named)
	switch {
	case !defined:
		// The target counts as near as its alias.
		if target, ok := types.Unalias(o.Type()).(*types.Named); ok && members && f.isOwn(target.Obj()) {
			f.decls[f.name(target.Obj())] = f.declare(f.name(target.Obj()), target.Obj(), true)
		}
		return fmt.Sprintf("type %s = %s\n", f.text(o.Type()), f.text(types.Unalias(o.Type()))) + tags(name, o.Type())
	case !members:
		return fmt.Sprintf("type %s %s\n", f.text(named), f.underlying(named, false))
	}
	return fmt.Sprintf("type %s %s\n", f.text(named), f.underlying(named, true)) +
		tags(name, named) + f.methods(name, named)
}

func (f *flattener) isOwn(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), f.module)
}

func (f *flattener) underlying(t *types.Named, members bool) string {
	var b strings.Builder
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for _, field := range fields(t) {
			if members {
				fmt.Fprintf(&b, "\t%s %s\n", field.Name(), f.text(field.Type()))
			}
		}
		if !types.Comparable(t) {
			b.WriteString("\t_ func()\n")
		}
		return "struct {\n" + b.String() + "}"
	case *types.Interface:
		if !u.IsMethodSet() {
			break
		}
		sealed := !members
		for m := range u.Methods() {
			sealed = sealed || !m.Exported()
			if members && m.Exported() {
				fmt.Fprintf(&b, "\t%s%s\n", m.Name(), f.signature(m.Type()))
			}
		}
		if sealed {
			fmt.Fprintf(&b, "\tsealed%s()\n", f.name(t.Obj()))
		}
		return "interface {\n" + b.String() + "}"
	}
	return f.text(t.Underlying())
}

// methods declares a type's exported methods, promoted ones too.
func (f *flattener) methods(name string, t *types.Named) string {
	var params []string
	for p := range t.TypeParams().TypeParams() {
		params = append(params, p.Obj().Name())
	}
	if len(params) > 0 {
		name += "[" + strings.Join(params, ", ") + "]"
	}
	var b strings.Builder
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := name
		if ofValue.Lookup(nil, m.Obj().Name()) == nil {
			receiver = "*" + name
		}
		fmt.Fprintf(&b, "func (%s) %s%s {}\n", receiver, m.Obj().Name(), f.signature(m.Type()))
	}
	return b.String()
}

type field struct {
	*types.Var
	tag string
}

// fields returns the exported fields of a struct, or of the one that t points to. Promoted ones come last.
func fields(t types.Type) (all []field) {
	if p, ok := t.Underlying().(*types.Pointer); ok {
		t = p.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	var promoted []field
	for i := range s.NumFields() {
		all = append(all, field{s.Field(i), s.Tag(i)})
		if s.Field(i).Embedded() {
			promoted = append(promoted, fields(s.Field(i).Type())...)
		}
	}
	return slices.DeleteFunc(append(all, promoted...), func(f field) bool {
		selected, _, _ := types.LookupFieldOrMethod(t, true, nil, f.Name())
		return !f.Exported() || selected != f.Var
	})
}

// tags declares a constant for each field's JSON tag, since apidiff ignores tags.
func tags(name string, t types.Type) string {
	var b strings.Builder
	for _, f := range fields(t) {
		if token.IsExported(name) {
			fmt.Fprintf(&b, "const %s_%s_json = %q\n", name, f.Name(), reflect.StructTag(f.tag).Get("json"))
		}
	}
	return b.String()
}
