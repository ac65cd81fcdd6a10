package deploy

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// An object is what encoding/json makes of one.
type object = map[string]any

// A deployment evaluates a template of Azure Resource Manager. It knows as much of the language as azuredeploy.json uses:
// https://learn.microsoft.com/azure/azure-resource-manager/templates/template-functions
type deployment struct {
	template, given object
	index           int // which copy of the resource
}

// deploy returns the resources that the template makes, by type and name.
func deploy(t *testing.T, file string, given object) map[string]object {
	t.Helper()
	d := deployment{given: given}
	if err := json.Unmarshal([]byte(testkit.Read(t, file)), &d.template); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	for name := range given {
		if _, ok := d.template["parameters"].(object)[name]; !ok {
			t.Fatalf("%s has no parameter %s", file, name)
		}
	}
	made := map[string]object{}
	for _, resource := range d.template["resources"].([]any) {
		resource := maps.Clone(resource.(object))
		copies := 1
		if loop, ok := resource["copy"].(object); ok {
			copies = number(d.value(loop["count"]))
			delete(resource, "copy")
		}
		for d.index = range copies {
			if condition, ok := resource["condition"]; ok && d.value(condition) == false {
				continue
			}
			one := d.value(resource).(object)
			made[strings.TrimPrefix(one["type"].(string), "Microsoft.")+" "+one["name"].(string)] = one
		}
	}
	return made
}

// value returns v with all expressions in it evaluated, and without what is null.
func (d *deployment) value(v any) any {
	switch v := v.(type) {
	case object:
		made := object{}
		for key, item := range v {
			if item = d.value(item); item != nil {
				made[key] = item
			}
		}
		return made
	case []any:
		made := make([]any, len(v))
		for i, item := range v {
			made[i] = d.value(item)
		}
		return made
	case string:
		if text, ok := strings.CutPrefix(v, "["); ok {
			e := expression{deployment: d, rest: strings.TrimSuffix(text, "]")}
			made := e.term()
			if e.rest != "" {
				panic(fmt.Sprintf("%s is left of %s", e.rest, v))
			}
			return made
		}
	}
	return v
}

// An expression is what is left of the text of one.
type expression struct {
	*deployment
	rest string
}

var token = regexp.MustCompile(`^\s*('(?:[^']|'')*'|\w+|[][().,])`)

func (e *expression) take() string {
	found := token.FindStringSubmatch(e.rest)
	if found == nil {
		panic("no expression: " + e.rest)
	}
	e.rest = e.rest[len(found[0]):]
	return found[1]
}

func (e *expression) skip(want string) bool {
	if found := token.FindStringSubmatch(e.rest); found == nil || found[1] != want {
		return false
	}
	e.take()
	return true
}

// term reads a text, a number or a call, with the `.name` and `[index]` behind it.
func (e *expression) term() any {
	var v any
	word := e.take()
	if text, ok := strings.CutPrefix(word, "'"); ok {
		v = strings.ReplaceAll(strings.TrimSuffix(text, "'"), "''", "'")
	} else if n, err := strconv.Atoi(word); err == nil {
		v = n
	} else {
		v = e.call(word, e.arguments())
	}
	for {
		switch {
		case e.skip("."):
			v = v.(object)[e.take()]
		case e.skip("["):
			v = reflect.ValueOf(v).Index(number(e.term())).Interface()
			e.take()
		default:
			return v
		}
	}
}

func (e *expression) arguments() []any {
	if word := e.take(); word != "(" {
		panic(word + " where ( belongs")
	}
	var list []any
	for !e.skip(")") {
		list = append(list, e.term())
		e.skip(",")
	}
	return list
}

func (d *deployment) call(function string, args []any) any {
	switch function {
	case "parameters":
		name := args[0].(string)
		if v, ok := d.given[name]; ok {
			return v
		}
		return d.value(d.template["parameters"].(object)[name].(object)["defaultValue"])
	case "variables":
		return d.value(d.template["variables"].(object)[args[0].(string)])
	case "copyIndex":
		return number(append(args, 0)[0]) + d.index
	}
	known, ok := functions[function]
	if !ok {
		panic("this test does not know the function " + function)
	}
	return known(args)
}

// The functions that depend on nothing but their arguments, and what stands for the answers of Azure.
var functions = map[string]func([]any) any{
	"and":          func(a []any) any { return a[0].(bool) && a[1].(bool) },
	"base64":       func(a []any) any { return base64.StdEncoding.EncodeToString([]byte(a[0].(string))) },
	"concat":       func(a []any) any { return fmt.Sprint(a...) },
	"createArray":  func(a []any) any { return append([]any{}, a...) },
	"createObject": func(a []any) any { return object{a[0].(string): a[1]} },
	"empty":        func(a []any) any { return a[0] == "" },
	"equals":       func(a []any) any { return fmt.Sprint(a[0]) == fmt.Sprint(a[1]) },
	"format":       func(a []any) any { return strings.ReplaceAll(a[0].(string), "{0}", fmt.Sprint(a[1])) },
	"if":           func(a []any) any { return map[any]any{true: a[1], false: a[2]}[a[0]] },
	"join":         func(a []any) any { return strings.ReplaceAll(strings.Trim(fmt.Sprint(a[0]), "[]"), " ", a[1].(string)) },
	"length":       func(a []any) any { return len(a[0].([]any)) },
	"less":         func(a []any) any { return number(a[0]) < number(a[1]) },
	"not":          func(a []any) any { return !a[0].(bool) },
	"null":         func([]any) any { return nil },
	"or":           func(a []any) any { return a[0].(bool) || a[1].(bool) },
	"replace":      func(a []any) any { return strings.ReplaceAll(a[0].(string), a[1].(string), a[2].(string)) },
	"split":        func(a []any) any { return strings.Split(a[0].(string), a[1].(string)) },
	"string":       func(a []any) any { return fmt.Sprint(a[0]) },

	"deployment":             func([]any) any { return object{"name": "second"} },
	"environment":            func([]any) any { return object{"suffixes": object{"storage": "core.chinacloudapi.cn"}} },
	"guid":                   func(a []any) any { return fmt.Sprintf("%x", fmt.Sprint(a...)) },
	"uniqueString":           func(a []any) any { return fmt.Sprintf("%x", fmt.Sprint(a...)) },
	"resourceGroup":          func([]any) any { return object{"id": "/group", "location": "here"} },
	"resourceId":             func(a []any) any { return fmt.Sprint("/group/", a) },
	"subscriptionResourceId": func(a []any) any { return fmt.Sprint("/subscription/", a) },
	"reference":              func([]any) any { return object{"ipAddress": "203.0.113.9", "identity": object{"principalId": "some"}} },
}

func number(v any) int {
	n, err := strconv.Atoi(fmt.Sprint(v))
	if err != nil {
		panic(err)
	}
	return n
}
