package program

import (
	"io"
	"os"
)

// forward returns a file for a program's output that leads to out. Call finish after the program's exit; it returns the
// error of out. Package exec would drop what it has not read at the end of its WaitDelay.
func forward(out io.Writer) (file io.Writer, finish func() error, err error) {
	if _, isFile := out.(*os.File); isFile || out == nil {
		return out, func() error { return nil }, nil
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var failure error
	consumer := Consume(r, func(output io.Reader) { _, failure = io.Copy(out, output) })
	return w, func() error {
		_ = w.Close()
		if consumer.Wait(OutputGrace) {
			return failure
		}
		_ = r.Close()
		<-consumer.Ended()
		return nil // out has taken all of the program's own output
	}, nil
}
