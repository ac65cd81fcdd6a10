// Package ec2 is the driver for AWS. It is the only package that imports the SDK for EC2.
package ec2

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/hint"
)

// Open returns the driver for t, which must have AWS.
func Open(t cloud.Target) cloud.Driver {
	return &driver{AWS: *t.AWS, vips: t.Addresses, link: t.Interface}
}

type driver struct {
	cloud.AWS
	vips     []netip.Addr
	link     string
	*session // nil until it is needed
}

// Read implements [cloud.Driver].
func (d *driver) Read(ctx context.Context) ([]cloud.Write, error) {
	if err := d.connect(ctx); err != nil {
		return nil, err
	}
	if d.SecondaryIPs() {
		return d.readSecondaryIPs(ctx)
	}
	routes, err := d.readRoutes(ctx)
	if err != nil {
		return nil, err
	}
	address, err := d.readElasticIP(ctx)
	return append(routes, address...), err
}

// readRoutes returns a write for each route that is missing or leads elsewhere.
func (d *driver) readRoutes(ctx context.Context) (writes []cloud.Write, err error) {
	tables, err := d.routeTables(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range d.RouteTables {
		routes, exists := tables[id]
		if !exists {
			writes = append(writes, func(context.Context) error { return missingTable(id) })
			continue
		}
		for _, vip := range d.vips {
			to := netip.PrefixFrom(vip, vip.BitLen())
			i := slices.IndexFunc(routes, func(r types.Route) bool {
				has, _ := netip.ParsePrefix(aws.ToString(r.DestinationCidrBlock) + aws.ToString(r.DestinationIpv6CidrBlock)) // zero for a prefix list
				return has == to && r.Origin != types.RouteOriginEnableVgwRoutePropagation
			})
			if i < 0 {
				writes = append(writes, func(ctx context.Context) error { return d.createRoute(ctx, id, to) })
			} else if aws.ToString(routes[i].NetworkInterfaceId) != d.eni {
				writes = append(writes, func(ctx context.Context) error { return d.replaceRoute(ctx, id, to, nil) })
			}
		}
	}
	return writes, nil
}

// routeTables returns the routes by table. Unlike a list of IDs, a filter does not fail for all if one is missing.
func (d *driver) routeTables(ctx context.Context) (map[string][]types.Route, error) {
	tables := make(map[string][]types.Route)
	in := &ec2.DescribeRouteTablesInput{Filters: []types.Filter{{Name: new("route-table-id"), Values: d.RouteTables}}}
	for more := len(d.RouteTables) > 0; more; more = aws.ToString(in.NextToken) != "" {
		out, err := d.client.describeRouteTables(ctx, in)
		if err != nil {
			return nil, d.explain("DescribeRouteTables", err)
		}
		for _, t := range out.RouteTables {
			tables[aws.ToString(t.RouteTableId)] = t.Routes
		}
		in.NextToken = out.NextToken
	}
	return tables, nil
}

func missingTable(id string) error {
	return hint.Add(fmt.Errorf("%w: there is no route table %s", cloud.ErrRefused, id), "correct cloud.aws.route_tables or the region")
}

func (d *driver) createRoute(ctx context.Context, table string, to netip.Prefix) error {
	in := &ec2.CreateRouteInput{RouteTableId: &table, NetworkInterfaceId: &d.eni}
	in.DestinationCidrBlock, in.DestinationIpv6CidrBlock = destination(to)
	_, err := d.client.createRoute(ctx, in)
	if errorCode(err) == "RouteAlreadyExists" { // the read was stale
		return d.replaceRoute(ctx, table, to, nil)
	}
	return d.explain("CreateRoute in "+table, err)
}

func (d *driver) replaceRoute(ctx context.Context, table string, to netip.Prefix, dryRun *bool) error {
	in := &ec2.ReplaceRouteInput{RouteTableId: &table, NetworkInterfaceId: &d.eni, DryRun: dryRun}
	in.DestinationCidrBlock, in.DestinationIpv6CidrBlock = destination(to)
	_, err := d.client.replaceRoute(ctx, in)
	if dryRun != nil && slices.Contains([]string{"InvalidParameterValue", "InvalidRoute.NotFound"}, errorCode(err)) {
		return nil // the request was authorized, and there is no such route
	}
	return d.explain("ReplaceRoute in "+table, err)
}

func destination(p netip.Prefix) (v4, v6 *string) {
	if p.Addr().Is4() {
		return new(p.String()), nil
	}
	return nil, new(p.String())
}

// readElasticIP returns a write unless the Elastic IP belongs to this host's interface. AWS may charge for a repeated one.
func (d *driver) readElasticIP(ctx context.Context) ([]cloud.Write, error) {
	if d.ElasticIP == "" {
		return nil, nil
	}
	out, err := d.client.describeAddresses(ctx, &ec2.DescribeAddressesInput{AllocationIds: []string{d.ElasticIP}})
	if err != nil || (len(out.Addresses) == 1 && aws.ToString(out.Addresses[0].NetworkInterfaceId) == d.eni) {
		return nil, d.explain("DescribeAddresses", err)
	}
	return []cloud.Write{func(ctx context.Context) error { return d.associate(ctx, nil) }}, nil
}

func (d *driver) associate(ctx context.Context, dryRun *bool) error {
	_, err := d.client.associateAddress(ctx, &ec2.AssociateAddressInput{
		AllocationId: &d.ElasticIP, NetworkInterfaceId: &d.eni, AllowReassociation: new(true), DryRun: dryRun,
	})
	return d.explain("AssociateAddress", err)
}

// readSecondaryIPs returns a write for each VIP that this host's interface lacks, since one request for all would fail
// with any of them. A reassignment is asynchronous, and the API reference says to confirm it in the metadata service.
func (d *driver) readSecondaryIPs(ctx context.Context) (writes []cloud.Write, err error) {
	eni, err := d.networkInterface(ctx)
	if err != nil {
		return nil, err
	}
	var local []string
	if d.mac != "" {
		text, _ := d.metadata(ctx, "network/interfaces/macs/"+d.mac+"/local-ipv4s") // without it, the API's word counts
		local = strings.Fields(text)
	}
	for _, vip := range d.vips {
		assigned := slices.ContainsFunc(eni.PrivateIpAddresses, func(a types.NetworkInterfacePrivateIpAddress) bool {
			return aws.ToString(a.PrivateIpAddress) == vip.String()
		})
		if !assigned || (len(local) > 0 && !slices.Contains(local, vip.String())) {
			writes = append(writes, func(ctx context.Context) error { return d.assign(ctx, vip) })
		}
	}
	return writes, nil
}

func (d *driver) assign(ctx context.Context, vip netip.Addr) error {
	_, err := d.client.assignPrivateIPAddresses(ctx, &ec2.AssignPrivateIpAddressesInput{
		NetworkInterfaceId: &d.eni, PrivateIpAddresses: []string{vip.String()}, AllowReassignment: new(true),
	})
	return d.explain("AssignPrivateIpAddresses for "+vip.String(), err)
}

// Claims implements [cloud.BlindDriver]. It leaves out the Elastic IP, since AWS may charge for a repeated association.
func (d *driver) Claims() (writes []cloud.Write) {
	if d.session == nil { // the read has failed before this host's interface was known
		return nil
	}
	for _, vip := range d.vips {
		if d.SecondaryIPs() {
			writes = append(writes, func(ctx context.Context) error { return d.assign(ctx, vip) })
		}
		for _, id := range d.RouteTables {
			writes = append(writes, func(ctx context.Context) error {
				return d.replaceRoute(ctx, id, netip.PrefixFrom(vip, vip.BitLen()), nil)
			})
		}
	}
	return writes
}

func (d *driver) networkInterface(ctx context.Context) (types.NetworkInterface, error) {
	out, err := d.client.describeNetworkInterfaces(ctx, &ec2.DescribeNetworkInterfacesInput{NetworkInterfaceIds: []string{d.eni}})
	if err != nil {
		return types.NetworkInterface{}, d.explain("DescribeNetworkInterfaces", err)
	}
	if len(out.NetworkInterfaces) != 1 {
		return types.NetworkInterface{}, fmt.Errorf("%w: there is no network interface %s", cloud.ErrRefused, d.eni)
	}
	return out.NetworkInterfaces[0], nil
}

// Verify implements [cloud.Driver]. AssignPrivateIpAddresses has no dry run.
func (d *driver) Verify(ctx context.Context) error {
	if err := d.connect(ctx); err != nil {
		return err
	}
	eni, err := d.networkInterface(ctx)
	if err == nil {
		err = d.verifyRoutes(ctx)
	}
	if err == nil && d.ElasticIP != "" {
		if _, err = d.readElasticIP(ctx); err == nil {
			err = d.associate(ctx, new(true))
		}
	}
	if err == nil && len(d.RouteTables) > 0 && aws.ToBool(eni.SourceDestCheck) {
		return hint.New("the source/destination check of "+d.eni+" would drop the packets for the VIPs",
			"aws ec2 modify-network-interface-attribute --no-source-dest-check --network-interface-id "+d.eni)
	}
	return err
}

// verifyRoutes makes its dry runs for a destination without a route, since some implementations of the API ignore
// DryRun. Permissions are per table.
func (d *driver) verifyRoutes(ctx context.Context) error {
	tables, err := d.routeTables(ctx)
	if err != nil {
		return err
	}
	for _, id := range d.RouteTables {
		if _, exists := tables[id]; !exists {
			return missingTable(id)
		}
		if err := d.replaceRoute(ctx, id, netip.MustParsePrefix("192.0.2.0/32"), new(true)); err != nil { // RFC 5737
			return err
		}
	}
	return nil
}
