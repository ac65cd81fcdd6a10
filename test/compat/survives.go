package compat

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"
)

// Survives decodes what a release has written, and checks that each value is encoded again.
func Survives[T any](t testing.TB, what string, stored []byte) T {
	t.Helper()
	var value T
	must(t, json.Unmarshal(stored, &value))
	again, err := json.Marshal(&value)
	must(t, err)
	CheckRewritten(t, what, stored, again)
	return value
}

// CheckRewritten checks that the JSON document again has each value of stored in the same place. It may have more.
func CheckRewritten(t testing.TB, what string, stored, again []byte) {
	t.Helper()
	var before, after any
	must(t, json.Unmarshal(stored, &before))
	must(t, json.Unmarshal(again, &after))
	for _, path := range dropped(before, after, "") {
		t.Errorf("%s: %s is lost or changed", what, path)
	}
}

// dropped lists the paths of the values in a decoded JSON document that another document lacks.
func dropped(before, after any, path string) (lost []string) {
	switch b := before.(type) {
	case map[string]any:
		a, _ := after.(map[string]any)
		for name, value := range b {
			if again, found := a[name]; found {
				lost = append(lost, dropped(value, again, path+"."+name)...)
			} else {
				lost = append(lost, path+"."+name)
			}
		}
	case []any:
		a, _ := after.([]any)
		if len(a) != len(b) {
			return []string{path}
		}
		for i := range b {
			lost = append(lost, dropped(b[i], a[i], fmt.Sprintf("%s[%d]", path, i))...)
		}
	default:
		if !reflect.DeepEqual(before, after) && !sameTime(fmt.Sprint(before), fmt.Sprint(after)) {
			return []string{path}
		}
	}
	return lost
}

// sameTime reports whether two texts are the same instant, in whichever time zone.
func sameTime(a, b string) bool {
	first, errA := time.Parse(time.RFC3339, a)
	second, errB := time.Parse(time.RFC3339, b)
	return errA == nil && errB == nil && first.Equal(second)
}
