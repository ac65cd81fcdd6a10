// Package deploy holds the files shipped with vipd. It embeds example scripts so
// that tests and benchmarks can use them as shipped.
package deploy

import _ "embed" // for the scripts

// for the scripts

// NotifyGently and PrepareGently are the scripts that move a web server without a failed request.
var (
	//go:embed examples/notify-gently.sh
	NotifyGently string
	//go:embed examples/prepare-gently.sh
	PrepareGently string
)
