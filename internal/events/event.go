package events

import (
	"encoding/json"
	"errors"
	"io"
	"time"
)

// Event is something that has happened on this host. The JSON form is stable: fields are added,
// never renamed or removed.
type Event struct {
	// Number increases with each event, even across restarts. There are gaps.
	Number  uint64    `json:"number"`
	Time    time.Time `json:"time"`           // by the clock of this host
	Kind    string    `json:"kind,omitempty"` // the name of a [Kind]; "" unless the event is notable
	Type    string    `json:"type,omitempty"` // finer than Kind, and as stable; "" in plain log entries, and a stored event may lack it
	Level   string    `json:"level"`          // debug, info, warn, error or dpanic
	Message string    `json:"message"`        // for people; the wording may change between releases
	// Details is a JSON object with the log entry's fields.
	Details json.RawMessage `json:"details"`
}

// Detail returns a field as text: a string unquoted, anything else as JSON, and
// "" if it is missing.
func (e Event) Detail(name string) string {
	var details map[string]json.RawMessage
	if json.Unmarshal(e.Details, &details) != nil {
		return ""
	}
	var text string
	if json.Unmarshal(details[name], &text) == nil {
		return text
	}
	return string(details[name])
}

// size returns the event's approximate memory use in bytes.
func (e Event) size() int { return 120 + len(e.Details) }

// Write writes events as JSON Lines.
func Write(w io.Writer, all []Event) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false) // people read this too
	for _, e := range all {
		if err := encoder.Encode(e); err != nil {
			return err
		}
	}
	return nil
}

// Read reads what [Write] has written. On error, it returns the events before
// the first invalid line.
func Read(r io.Reader) (found []Event, err error) {
	decoder := json.NewDecoder(r)
	for {
		var e Event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			return found, nil
		} else if err != nil {
			return found, err
		}
		found = append(found, e)
	}
}
