package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
)

// programLine is a result of the package vip's BenchmarkPrograms: VIPs, program and packet, time.
var programLine = regexp.MustCompile(`(?m)^BenchmarkPrograms/(\d+)/(\w+/\w+)\S*\s+\d+\s+([\d.]+) ns/op`)

// measurePrograms has the kernel time each eBPF program.
func measurePrograms(ctx context.Context, b *bench, r *record) error {
	out, err := exec.CommandContext(ctx, "go", "test", "-tags", "integration", "./vip", "-run", "^$",
		"-bench", "Programs", "-benchtime", "100000x", "-count", strconv.Itoa(b.runs(cellRuns))).CombinedOutput()
	if err != nil {
		return fmt.Errorf("go test: %w\n%s", err, out)
	}
	for _, m := range programLine.FindAllStringSubmatch(string(out), -1) {
		each, err := strconv.ParseFloat(m[3], 64)
		if err != nil {
			return err
		}
		r.add(key(m[2], m[1]), each)
	}
	return nil
}
