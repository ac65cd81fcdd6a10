package control

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Suppose is a what-if scenario for a cluster. Members are given by name or ID,
// and failing checks as "CHECK@NODE".
type Suppose struct {
	Fail, Lose, Pause []string
}

// Forecast is the predicted outcome of a [Suppose].
type Forecast struct {
	Before string `json:"before"` // the current holder; "" if there is none
	After  string `json:"after"`  // the predicted holder; "" if there would be none
	Why    string `json:"why"`
	// Planned reports a graceful switchover. Otherwise a move is a failover, with
	// a downtime of about the detect time.
	Planned bool `json:"planned"`
	// Members says for each member why that member would hold or not.
	Members []ForecastMember `json:"members"`
}

func (f Forecast) complete() Forecast {
	f.Members = nonNil(f.Members)
	return f
}

// ForecastMember is the forecast for one member.
type ForecastMember struct {
	Name     string `json:"name"`
	Priority int    `json:"priority"`
	Fit      bool   `json:"fit"` // the member would be eligible and healthy
	Why      string `json:"why"`
}

// maxSupposed is the maximum number of items in a [Suppose].
const maxSupposed = 64

// query returns s as the query of a URL.
func (s Suppose) query() string {
	return url.Values{"fail": s.Fail, "lose": s.Lose, "pause": s.Pause}.Encode()
}

// readSuppose is the inverse of [Suppose.query]. Its input is untrusted.
func readSuppose(query string) (Suppose, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return Suppose{}, UsageError("", "read the query: %v", err)
	}
	count := 0
	for key, list := range values {
		if !slices.Contains([]string{"fail", "lose", "pause"}, key) {
			return Suppose{}, UsageError("", "simulate knows no %q, only fail, lose and pause", key)
		}
		count += len(list)
		for _, name := range list {
			if err := checkSupposed(key, name); err != nil {
				return Suppose{}, err
			}
		}
	}
	if count > maxSupposed {
		return Suppose{}, UsageError("", "more than %d assumptions at once", maxSupposed)
	}
	return Suppose{Fail: values["fail"], Lose: values["lose"], Pause: values["pause"]}, nil
}

func checkSupposed(key, name string) error {
	check, node, at := strings.Cut(name, "@")
	if key == "fail" && (!at || check == "" || node == "") {
		return &Error{Message: fmt.Sprintf("%q does not say which check on which host", name), Advice: "write CHECK@NODE, for example appsvc@vm1", Code: CodeUsage}
	}
	if name == "" {
		return UsageError("", "%s needs the name of a member", key)
	}
	return checkName("the scenario", name)
}
