package azure

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"
)

// Event is upcoming or ongoing maintenance of virtual machines.
type Event struct {
	ID        string
	Kind      string        // Freeze, Reboot, Redeploy, Preempt, Terminate, or a kind that Azure adds
	VMs       []string      // names of virtual machines
	User      bool          // initiated by a user rather than the platform
	Started   bool          // the machines may be interrupted at any moment until the event disappears
	NotBefore time.Time     // when the event starts unless approved earlier; zero if unknown
	Lasts     time.Duration // duration of the interruption; 0 if unknown
	Distant   bool          // was announced more than an hour ahead; set by [Decide]
	Others    bool          // also affects machines that are not in VMs; set by [Decide]
}

// announcement is an event as the metadata service describes it.
type announcement struct {
	EventID           string `json:"EventId"`
	EventType         string
	Resources         []string
	EventStatus       string
	EventSource       string
	NotBefore         string // empty once the event has started
	DurationInSeconds *int   // 0: no interruption; -1: unknown
}

// parse returns the events that interrupt virtual machines. It skips events
// that do not match Azure's documented format.
func parse(text []byte) ([]Event, error) {
	var document struct{ Events *[]announcement }
	if err := json.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("read the scheduled events: %w", err)
	}
	if document.Events == nil {
		return nil, errors.New("read the scheduled events: the answer has no list of events")
	}
	var events []Event
	for _, a := range *document.Events {
		if a.isKnown() && (a.DurationInSeconds == nil || *a.DurationInSeconds != 0) {
			events = append(events, a.event())
		}
	}
	return events, nil
}

func (a announcement) isKnown() bool {
	return isWord(a.EventID) && isWord(a.EventType) && (a.EventStatus == "Scheduled" || a.EventStatus == "Started")
}

// isWord reports whether text is plausible as an Azure ID, type or name.
func isWord(text string) bool {
	const longest = 80
	invalid := func(c rune) bool { return c > unicode.MaxASCII || !unicode.IsGraphic(c) || c == ' ' }
	return text != "" && len(text) <= longest && !strings.ContainsFunc(text, invalid)
}

func (a announcement) event() Event {
	e := Event{ID: a.EventID, Kind: a.EventType, VMs: a.Resources, User: a.EventSource == "User", Started: a.EventStatus == "Started"}
	if at, err := parseTime(a.NotBefore); err == nil && !e.Started {
		e.NotBefore = at.UTC()
	}
	if s := a.DurationInSeconds; s != nil {
		e.Lasts = time.Duration(min(max(*s, 0), 86400)) * time.Second
	}
	return e
}

// parseTime reads an HTTP date, as Azure's documents show it, or ISO 8601, as Microsoft's mock server
// sends it.
func parseTime(text string) (time.Time, error) {
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return at, nil
	}
	return http.ParseTime(text)
}

// text describes the event's effect on who, with the time in zone.
func (e Event) text(who string, zone *time.Location) string {
	text := "Azure " + e.action(who)
	switch {
	case e.Started:
		text += " now"
	case e.NotBefore.IsZero():
		text += " soon"
	default:
		text += " at " + e.NotBefore.In(zone).Format(time.DateTime)
	}
	if e.User {
		text += ", as a user of Azure has asked"
	}
	return text
}

func (e Event) action(who string) string {
	switch e.Kind {
	case "Freeze":
		if e.Lasts > 0 {
			return fmt.Sprintf("halts %s for about %s", who, e.Lasts)
		}
		return "halts " + who
	case "Reboot":
		return "restarts " + who
	case "Redeploy":
		return "moves " + who + " to other hardware and restarts it"
	case "Preempt":
		return "takes the spot machine " + who + " away"
	case "Terminate":
		return "deletes " + who
	}
	return fmt.Sprintf("interrupts %s (%s)", who, e.Kind)
}
