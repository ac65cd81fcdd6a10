package lab

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// flowTable rebuilds the flow table of the balancer. The table has the number of the host, from 1
// on, for each TCP flow of the last four minutes, Azure's shortest idle timeout. It is no conntrack:
// conntrack drops a handshake of which it sees only one direction.
const flowTable = `table netdev balancer
delete table netdev balancer
table netdev balancer {
	map flows { type ipv4_addr . inet_service . inet_service : mark; size 65535; flags dynamic, timeout; timeout 4m; }
	chain in { type filter hook ingress device "eth0" priority 0; }
}
`

// spreading returns the rules that send new flows to the hosts with these numbers, as an nft script
// that replaces the earlier rules in one transaction. A SYN begins a new flow, also if an old flow
// had the same ports.
func spreading(floating netip.Addr, all []*Host, to []int) string {
	const flow = "ip saddr . tcp sport . tcp dport"
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("flush chain netdev balancer in\ntable netdev balancer {\nchain in {")
	line("meta protocol != ip accept\nip daddr != %s accept\nip frag-off & 0x3fff != 0 drop", floating)
	line("tcp flags & (syn | ack) == syn delete @flows { %s : meta mark }", flow)
	if len(to) > 0 {
		line("meta l4proto { tcp, udp } meta mark set jhash ip saddr . ip daddr . ip protocol . th sport . th dport mod %d seed 1 map { %s }",
			len(to), mapping(to, func(i, number int) string { return fmt.Sprintf("%d : %d", i, number) }))
	}
	line("meta mark set %s map @flows", flow)
	line("meta mark != 0 update @flows { %s : meta mark }", flow)
	line("fwd ip to meta mark map { %s } device \"eth0\"", mapping(all, func(i int, h *Host) string { return fmt.Sprintf("%d : %s", i+1, h.Address) }))
	line("drop\n}\n}")
	return b.String()
}

// mapping joins the elements of a map of nft.
func mapping[T any](list []T, element func(i int, item T) string) string {
	var elements []string
	for i, item := range list {
		elements = append(elements, element(i, item))
	}
	return strings.Join(elements, ", ")
}

// spread puts the rules for these healthy hosts in force, after the commands in before.
func (b *Balancer) spread(before string, well []*Host) error {
	if len(well) == 0 && b.cfg.AllProbedUp {
		well = b.lab.Hosts
	}
	var to []int
	for _, h := range well {
		to = append(to, slices.Index(b.lab.Hosts, h)+1)
	}
	script := before + spreading(b.lab.Floating, b.lab.Hosts, to)
	if err := runWith(script, "ip", "netns", "exec", b.lab.Balancer.ns.name, "nft", "-f", "-"); err != nil {
		return fmt.Errorf("change the rules of the balancer: %w", err)
	}
	return nil
}

// listedFlow is a flow in the output of nft: 10.11.12.100 . 41234 . 80 expires 3m59s : 0x00000001.
var listedFlow = regexp.MustCompile(`([\d.]+) \. (\d+) \. \d+ [^:,}]*: 0x([0-9a-f]+)`)

// Entrances returns the host to which the balancer sends each TCP flow of the last four minutes, by
// the address and port of the client. A flow that began while no host was healthy is not in it.
func (b *Balancer) Entrances(ctx context.Context) (map[netip.AddrPort]*Host, error) {
	text, err := b.lab.Balancer.Run(ctx, "nft", "list", "map", "netdev", "balancer", "flows")
	if err != nil {
		return nil, err
	}
	entrances := map[netip.AddrPort]*Host{}
	for _, m := range listedFlow.FindAllStringSubmatch(text, -1) {
		client, err := netip.ParseAddrPort(m[1] + ":" + m[2])
		number, _ := strconv.ParseUint(m[3], 16, 8)
		if err != nil || number == 0 || int(number) > len(b.lab.Hosts) {
			return nil, fmt.Errorf("read the flows of the balancer: %q", m[0])
		}
		entrances[client] = b.lab.Hosts[number-1]
	}
	return entrances, nil
}
