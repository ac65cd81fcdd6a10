package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

// iperfCommand pins iperf3 to one core. With client and server there, the result depends on the CPU
// time of the whole path, and not on where the scheduler puts them.
func iperfCommand(args ...string) []string {
	var allowed unix.CPUSet
	core := 0
	if unix.SchedGetaffinity(0, &allowed) == nil {
		for !allowed.IsSet(core) {
			core++
		}
	}
	return append([]string{"iperf3", "--affinity", strconv.Itoa(core), "--interval", "0"}, args...)
}

func startIperfServer(h *lab.Host) error {
	_, err := h.StartService(lab.Service{Name: "iperf3", Start: iperfCommand("--server"), Restart: true})
	return err
}

// rate returns the bytes per second that arrive when iperf3 sends an amount along the path.
func (p path) rate(ctx context.Context, amount string) (rate float64, err error) {
	for range maxFailures { // the server does not listen for a moment after each test
		if rate, err = p.iperf(ctx, amount); err == nil {
			break
		}
		lab.Pause(ctx, 100*time.Millisecond)
	}
	return rate, err
}

func (p path) iperf(ctx context.Context, amount string) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	out, err := p.lab.Client.Exec(ctx, iperfCommand("--client", p.to.String(), "--bytes", amount, "--json")...)
	var report struct {
		Error string `json:"error"`
		End   struct {
			Received struct {
				Rate float64 `json:"bits_per_second"`
			} `json:"sum_received"`
		} `json:"end"`
	}
	if err := errors.Join(err, json.Unmarshal([]byte(out.Stdout), &report)); err != nil {
		return 0, err
	}
	if report.End.Received.Rate <= 0 {
		return 0, fmt.Errorf("iperf3 has sent nothing: %s", report.Error)
	}
	return report.End.Received.Rate / 8, nil
}
