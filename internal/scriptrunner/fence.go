package scriptrunner

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"

	"github.com/vipd/vipd/internal/fence"
)

// fenceCall returns the call that a request for a fence agent names. The daemon sends only the action and the host.
// The runner takes the parameters from its own view of the file, because some name a command (password_script).
func (s Spec) fenceCall(args []string) (*fence.Call, error) {
	if len(args) != 2 {
		return nil, errors.New("a fence agent does not take these arguments")
	}
	call := &fence.Call{Device: s.Fence, Action: fence.Action(args[0]), Host: args[1]}
	return call, call.Check()
}

// executeAgent runs a fence agent. Its output reaches out only after its end, and without the secrets of its input.
func (j Job) executeAgent(ctx context.Context, out *os.File) error {
	input, clean, err := j.Fence.Input()
	if err != nil {
		return err
	}
	j.Command.Input = input
	var output wholeLines
	err = j.start(ctx, &output)
	_, _ = io.WriteString(out, clean(output.text(ctx.Err() == nil))) // the exit status counts
	return err
}

// maxAgentOutput is how many bytes of an agent's output are kept. Its metadata must fit.
const maxAgentOutput = 256 << 10

// wholeLines keeps the start of an output.
type wholeLines struct{ kept []byte }

// Write never fails.
func (w *wholeLines) Write(p []byte) (int, error) {
	w.kept = append(w.kept, p[:min(len(p), maxAgentOutput-len(w.kept))]...)
	return len(p), nil
}

// text returns the output. If that was cut short it omits the last line, where half a secret would not be recognized.
func (w *wholeLines) text(complete bool) string {
	if complete && len(w.kept) < maxAgentOutput {
		return string(w.kept)
	}
	return string(w.kept[:bytes.LastIndexByte(w.kept, '\n')+1])
}
