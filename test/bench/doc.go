// Command bench measures vipd, keepalived and Pacemaker in network namespaces, and writes the results
// into docs/benchmarks.md, docs/failover-times.svg and the READMEs. Run it as root in the repository's
// root, on an otherwise idle machine.
//
//	go run ./test/bench                          # everything, in about an hour
//	go run ./test/bench -only crash,throughput   # repeat some sections
//	go run ./test/bench -scale 0.05 -docs=false  # a trial that only prints its results
//
// All samples are saved in dist/bench after each section, with the daemons' logs of slow or failed
// runs. With -only, the other sections keep their saved samples.
package main
