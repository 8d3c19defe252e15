package released

import (
	"bytes"
	"context"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// module is the path of the packages.
const module = "github.com/botnode/botnode"

// exported lists what the packages export, a line each: functions, methods, fields with
// their tags, constants with their values, and the methods that interfaces ask for. It also lists
// the types of the module's other packages that these lines name.
func exported(ctx context.Context, packages ...string) ([]string, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}"}, packages...)...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, &errs)
	}
	files := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		files[path] = file
	}
	imp := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if files[path] == "" {
			return nil, fmt.Errorf("%s isn't compiled", path)
		}
		return os.Open(files[path])
	})
	var lines []string
	for _, path := range packages {
		pkg, err := imp.Import(path)
		if err != nil {
			return nil, err
		}
		l := lister{of: pkg}
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				l.object(o)
			}
		}
		lines = append(lines, l.lines...)
	}
	for _, m := range ownType.FindAllStringSubmatch(strings.Join(lines, "\n"), -1) {
		pkg, err := imp.Import(m[1])
		if err != nil {
			return nil, err
		}
		l := lister{of: pkg}
		l.object(pkg.Scope().Lookup(m[2]))
		lines = append(lines, l.lines...)
	}
	slices.Sort(lines)
	return slices.Compact(lines), nil
}

// ownType matches the package and the name of a type of this module.
var ownType = regexp.MustCompile(`(` + regexp.QuoteMeta(module) + `/[a-z/]+)\.([A-Z]\w*)`)

// lister collects the lines of a package.
type lister struct {
	of    *types.Package
	lines []string
}

func (l *lister) add(format string, args ...any) {
	l.lines = append(l.lines, strings.TrimPrefix(strings.TrimPrefix(l.of.Path(), module), "/")+": "+fmt.Sprintf(format, args...))
}

// text writes a type; packages of this module by their last name, others by their path.
func (l *lister) text(t types.Type) string {
	return types.TypeString(unnamed(t), func(p *types.Package) string {
		if p == l.of {
			return ""
		}
		return p.Path()
	})
}

func (l *lister) object(o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		l.add("const %s %s = %s", o.Name(), l.text(o.Type()), o.Val().ExactString())
	case *types.Var:
		l.add("var %s %s", o.Name(), l.text(o.Type()))
	case *types.Func:
		l.add("func %s%s", o.Name(), strings.TrimPrefix(l.text(o.Type()), "func"))
	case *types.TypeName:
		l.typeName(o)
	}
}

func (l *lister) typeName(o *types.TypeName) {
	if l.of.Path() == module+"/admin" && o.Name() == "Backend" {
		return // the node's side of the API, which nobody else implements
	}
	named, ok := types.Unalias(o.Type()).(*types.Named)
	if !ok || named.Obj() != o {
		l.add("type %s = %s", o.Name(), l.text(types.Unalias(o.Type())))
		return
	}
	switch u := named.Underlying().(type) {
	case *types.Struct:
		l.add("type %s struct", o.Name())
		for i := range u.NumFields() {
			if f := u.Field(i); f.Exported() {
				l.add("type %s struct, %s %s %s", o.Name(), f.Name(), l.text(f.Type()), reflect.StructTag(u.Tag(i)).Get("json"))
			}
		}
	case *types.Interface:
		l.add("type %s interface", o.Name())
	default:
		l.add("type %s %s", o.Name(), l.text(u))
	}
	methods := types.NewMethodSet(types.NewPointer(named))
	if types.IsInterface(named) {
		methods = types.NewMethodSet(named)
	}
	for m := range methods.Methods() {
		if f, ok := m.Obj().(*types.Func); ok && f.Exported() {
			l.add("method (%s) %s%s", o.Name(), f.Name(), strings.TrimPrefix(l.text(m.Type()), "func"))
		}
	}
}

// unnamed takes the names of parameters out of a function's type: they may change.
func unnamed(t types.Type) types.Type {
	s, ok := t.(*types.Signature)
	if !ok {
		return t
	}
	tuple := func(vars *types.Tuple) *types.Tuple {
		var out []*types.Var
		for v := range vars.Variables() {
			out = append(out, types.NewParam(token.NoPos, nil, "", unnamed(v.Type())))
		}
		return types.NewTuple(out...)
	}
	var params []*types.TypeParam
	for p := range s.TypeParams().TypeParams() {
		params = append(params, p)
	}
	if len(params) > 0 {
		return t // a type parameter belongs to one signature
	}
	return types.NewSignatureType(nil, nil, nil, tuple(s.Params()), tuple(s.Results()), s.Variadic())
}
