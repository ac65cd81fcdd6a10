package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/test/testkit"
)

const schemaFile = "../../deploy/vipd.schema.json"

// To regenerate the schema after a change of a key or of the manual: go test ./internal/config -update
func TestTheSchemaForEditorsComesFromTheKeysAndTheManual(t *testing.T) {
	file := schemaOf("", rows(t))
	file["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	file["title"] = "The configuration of vipd"
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	out.SetEscapeHTML(false)
	out.SetIndent("", "  ")
	if err := out.Encode(file); err != nil {
		t.Fatal(err)
	}
	testkit.Golden(t, schemaFile, text.String())
}

func TestTheSchemaForEditorsAcceptsGoodFiles(t *testing.T) {
	files := map[string]string{"the example": testkit.Read(t, "../../deploy/examples/vipd.yaml")}
	for _, file := range glob(t, "testdata/good/*.yaml") {
		files[file] = testkit.Read(t, file)
	}
	for i, file := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(readManual(t), -1) {
		files[fmt.Sprintf("file %d of the manual", i+1)] = file[1]
	}
	for name, text := range files {
		if err := validate(t, text); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTheSchemaForEditorsRefusesMistakes(t *testing.T) {
	tests := map[string]struct{ text, want string }{
		"no listen":          {"admin: {}", "missing property 'listen'"},
		"unknown key":        {"node: {address: 10.11.12.4, prority: 100}", "'prority' not allowed"},
		"unknown section":    {"node: {address: 10.11.12.4}\nhook: {}", "'hook' not allowed"},
		"text for a number":  {"node: {address: 10.11.12.4, priority: high}", "at '/node/priority'"},
		"out of range":       {"node: {address: 10.11.12.4, priority: 255}", "at '/node/priority'"},
		"word for a switch":  {"node: {address: 10.11.12.4}\nquiet: yes", "at '/quiet'"},
		"no unit":            {"node: {address: 10.11.12.4}\ndetect: 500", "at '/detect'"},
		"unknown choice":     {"node: {address: 10.11.12.4}\nall_unhealthy: stay", "at '/all_unhealthy'"},
		"unknown level":      {"node: {address: 10.11.12.4}\nservices: [{ocf: a:b, check_level: 1}]", "at '/services/0/check_level'"},
		"no list":            {"node: {address: 10.11.12.4}\nvip: {addresses: 192.0.2.10}", "at '/vip/addresses'"},
		"relative path":      {"node: {address: 10.11.12.4}\nhooks: {notify: notify.sh}", "at '/hooks/notify'"},
		"mistake in a check": {"node: {address: 10.11.12.4}\nchecks: [{name: web, http: {uri: x}}]", "at '/checks/0/http'"},
		"check without name": {"node: {address: 10.11.12.4}\nchecks: [{tcp: 80}]", "missing property 'name'"},
		"section left empty": {"node: {address: 10.11.12.4}\nhooks:", "at '/hooks'"},
		"mistake in a group": {"node: {address: 10.11.12.4}\ngroups: {web: {vip: {adresses: []}}}", "at '/groups/web/vip'"},
		"name of a group":    {"node: {address: 10.11.12.4}\ngroups: {www.example.org: {}}", "does not match pattern"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if err := validate(t, test.text); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v, want %s", err, test.want)
			}
		})
	}
}

// validate returns what the schema has against a file.
func validate(t *testing.T, text string) error {
	t.Helper()
	content, err := os.Open(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	document, err := jsonschema.UnmarshalJSON(content)
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource(schemaFile, document); err != nil {
		t.Fatal(err)
	}
	var file any
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		t.Fatal(err)
	}
	return compiler.MustCompile(schemaFile).Validate(file)
}

// schemaOf returns the JSON Schema of the value at a path. A value may have several types, and
// each keyword of the schema concerns one type only.
func schemaOf(path string, manual map[string]string) map[string]any {
	if name, inGroup := strings.CutPrefix(path, "groups.NAME."); inGroup && slices.Contains(keysOfGroup(), name) {
		return map[string]any{"$ref": "#/properties/" + name}
	}
	value, fallback, meaning := cells(manual[path])
	schema, types := scalar(keyAt(path).kind, value)
	if meaning != "" {
		text := fmt.Sprintf("%s\n\nValue: %s. Default: %s.", meaning, value, fallback)
		schema["description"] = strings.ReplaceAll(text, "`", "")
	}
	if path == "groups" {
		return map[string]any{
			"type": "object", "additionalProperties": schemaOf("groups.NAME", manual), "minProperties": 1, "maxProperties": maxGroups,
			"propertyNames": map[string]any{"pattern": "^[A-Za-z0-9_][A-Za-z0-9_-]{0,62}$"},
			"description":   "The groups of addresses that move on their own, by name.",
		}
	}
	if names := namesIn(path); len(names) > 0 {
		types = append(types, "object")
		properties, required := make(map[string]any), []string{}
		for _, name := range names {
			properties[name] = schemaOf(join(path, name), manual)
			if _, fallback, _ := cells(manual[join(path, name)]); strings.HasPrefix(fallback, "must be given") {
				required = append(required, name)
			}
		}
		schema["properties"], schema["additionalProperties"] = properties, false
		if len(required) > 0 {
			schema["required"] = required
		}
	}
	if slices.ContainsFunc(keys(), func(k key) bool { return k.path == path+"[]" }) {
		types = append(types, "array")
		schema["items"] = schemaOf(path+"[]", manual)
	}
	if path == "vip.addresses" {
		types, schema["pattern"] = append(types, "string"), "^"+noAddress+"$"
	}
	switch len(types) {
	case 0: // only some words are allowed
	case 1:
		schema["type"] = types[0]
	default:
		schema["type"] = types
	}
	return schema
}

// scalar returns what the schema says of a value that is neither a mapping nor a list, and the types
// that the value may have. Value is how the manual describes the value.
func scalar(kind, value string) (schema map[string]any, types []string) {
	switch kind {
	case "a mapping", "a list":
		return map[string]any{}, nil
	case paramsKind:
		return map[string]any{"additionalProperties": map[string]any{"type": []string{"string", "number", "boolean"}}}, []string{"object"}
	case "a mapping of hosts":
		return map[string]any{"additionalProperties": map[string]any{"$ref": "#/properties/fencing/properties/params"}, "minProperties": 1}, []string{"object"}
	case "a whole number":
		ends := regexp.MustCompile(`(-?\d+) to (-?\d+)`).FindStringSubmatch(value)
		return map[string]any{"minimum": json.Number(ends[1]), "maximum": json.Number(ends[2]), "pattern": `^[-+]?[0-9]+$`}, []string{"integer", "string"}
	case "0, 10 or 20":
		return map[string]any{"enum": []any{0, 10, 20, "0", "10", "20"}}, nil
	case "a duration":
		return map[string]any{"pattern": `^([0-9.]+(ns|us|µs|ms|s|m|h))+$`}, []string{"string"}
	case "an absolute path", "a command":
		return map[string]any{"pattern": "^/"}, []string{"string"}
	case "an IP address", "a VIP", "a URL", "a route", "a rule":
		return map[string]any{}, []string{"string"}
	case "a text", "a word":
		return map[string]any{}, []string{"string", "number", "boolean"}
	}
	if regexp.MustCompile("^(`\\w+`(, | or |$))+$").MatchString(value) {
		return map[string]any{"enum": choices(value)}, nil
	}
	return map[string]any{}, []string{"string", "number"}
}

// choices returns the words in backquotes, true and false also as booleans and as Python writes them.
func choices(value string) []any {
	var found []any
	for _, word := range regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(value, -1) {
		if b, err := strconv.ParseBool(word[1]); err == nil {
			found = append(found, b, word[1], strings.ToUpper(word[1][:1])+word[1][1:])
		} else {
			found = append(found, word[1])
		}
	}
	return found
}

// cells returns the columns of a row of the manual as plain text, "" without a row.
func cells(row string) (value, fallback, meaning string) {
	row = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`).ReplaceAllString(row, "$1") // links
	row = strings.ReplaceAll(row, "see below", "see vipd.yaml(5)")
	if columns := strings.Split(strings.Trim(row, "| "), " | "); len(columns) == 3 {
		return columns[0], columns[1], columns[2]
	}
	return "", "", ""
}
