package metadata

import (
	"fmt"
	"net/netip"
	"strings"
)

// ParseHost returns the addresses that the host of an ACL covers: an IP address in any spelling, or
// a network such as 10.0.0.0/8 (KIP-1276). An IPv4 address that is mapped into IPv6 counts as IPv4.
func ParseHost(host string) (network netip.Prefix, ok bool) {
	if !strings.Contains(host, "/") {
		address, err := netip.ParseAddr(host)
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen()), err == nil // without its zone
	}

	network, err := netip.ParsePrefix(host)
	if address := network.Addr(); address.Is4In6() && network.Bits() >= 96 {
		network = netip.PrefixFrom(address.Unmap(), network.Bits()-96)
	}
	return network.Masked(), err == nil
}

// coversHost reports whether the grant applies to a client at the given address.
func (g Grant) coversHost(client string) bool {
	if g.Host == "*" || g.Host == client {
		return true
	}

	network, isValid := ParseHost(g.Host)
	address, _ := ParseHost(client)
	return isValid && network.Contains(address.Addr())
}

// CheckNew is Check for a rule that is being added. It also refuses a rule that would silently deny
// nobody, and a malformed network. Stored rules may have such hosts, and must stay removable.
func (r Rule) CheckNew() error {
	if err := r.Check(); err != nil {
		return err
	}

	if _, ok := ParseHost(r.Host); !ok && r.Host != "*" && (r.Deny || strings.Contains(r.Host, "/")) {
		return fmt.Errorf("invalid host %q: must be an IP address, a network such as 10.0.0.0/8, "+
			"or * for all hosts; ACLs do not resolve host names", r.Host)
	}
	return nil
}
