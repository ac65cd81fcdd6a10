package surface

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/control"
)

// JSON lists the fields in the JSON form of a type, each with the kind of its value.
func JSON(of string, t reflect.Type) []string { return fields("json "+of+": ", "", t, nil) }

// fields lists what is at and below path. above has the types on the way there: a type inside itself is not
// listed again.
func fields(prefix, path string, t reflect.Type, above []reflect.Type) []string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	kind := kindOf(t)
	lines := []string{prefix + cmp.Or(path, ".") + " " + kind}
	switch {
	case kind == "list":
		return append(lines, fields(prefix, path+"[]", t.Elem(), above)...)
	case kind != "object" || slices.Contains(above, t):
		return lines
	case t.Kind() == reflect.Map:
		return append(lines, fields(prefix, path+".*", t.Elem(), above)...)
	}
	above = append(slices.Clone(above), t)
	for f := range t.Fields() {
		switch name, _, _ := strings.Cut(f.Tag.Get("json"), ","); {
		case f.Anonymous && name == "":
			lines = append(lines, fields(prefix, path, f.Type, above)...)
		case f.IsExported() && name != "-":
			lines = append(lines, fields(prefix, path+"."+cmp.Or(name, f.Name), f.Type, above)...)
		}
	}
	return lines
}

func kindOf(t reflect.Type) string {
	switch k := t.Kind(); {
	case t == reflect.TypeFor[control.Millis]():
		return "number"
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()), k == reflect.String, t == reflect.TypeFor[[]byte]():
		return "string"
	case t.Implements(reflect.TypeFor[json.Marshaler]()), k == reflect.Interface:
		return "any"
	case k == reflect.Bool:
		return "boolean"
	case k == reflect.Slice, k == reflect.Array:
		return "list"
	case k == reflect.Struct, k == reflect.Map:
		return "object"
	}
	return "number"
}
