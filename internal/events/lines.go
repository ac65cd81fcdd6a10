package events

import (
	"encoding/json"
	"errors"
	"io"
)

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
