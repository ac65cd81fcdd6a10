// Package deploy holds the files shipped with vipd. It embeds some, so that the set-up, the tests and the benchmarks can
// use them as shipped.
package deploy

import _ "embed" // for the files

// Configuration is the example that the packages install as /etc/vipd/vipd.yaml.
//
//go:embed examples/vipd.yaml
var Configuration string

// NotifyGently and PrepareGently are the scripts that move a web server without a failed request.
var (
	//go:embed examples/notify-gently.sh
	NotifyGently string
	//go:embed examples/prepare-gently.sh
	PrepareGently string
)
