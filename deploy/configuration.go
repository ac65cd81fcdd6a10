package deploy

import _ "embed" // for the example

// for the example

// Configuration is the example that the packages install as /etc/vipd/vipd.yaml.
//
//go:embed examples/vipd.yaml
var Configuration string
