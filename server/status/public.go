package status

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"strings"
	"syscall"
	"time"

	"catbird/router/admin"
)

const (
	dialTimeout = 10 * time.Second
	// maxAddresses bounds the time that a name with many records takes.
	maxAddresses = 8
	// A certificate is a problem in the last fifth of its life, and at most this long before its end. Certificates
	// are renewed when a third is left.
	certificateWarning = 14 * 24 * time.Hour
)

// checkPublic uses the public address as a client does. It stops at the first check that the later ones depend on.
func (c *Checker) checkPublic(ctx context.Context, service admin.Service) (found []Finding) {
	origin, err := url.Parse(service.URL)
	if err != nil || origin.Host == "" {
		return []Finding{note("address", "The service has no public address to check.").advise("Set SERVICE_DOMAIN or PUBLIC_URL.")}
	}
	addresses, dns := c.checkDNS(ctx, origin.Hostname())
	if found = append(found, dns); dns.State == Problem {
		return found
	}
	reachable, connection := c.checkAddresses(ctx, origin, addresses)
	if found = append(found, connection); reachable == "" {
		return found
	}
	if origin.Scheme == "https" {
		certificate, usable := c.checkCertificate(ctx, origin.Hostname(), reachable)
		if found = append(found, certificate); !usable {
			return found
		}
	}
	client := c.newClient(service.URL, reachable)
	api := client.checkAPI(ctx, service.DID)
	if found = append(found, api); api.State == Problem {
		return found
	}
	if service.App {
		found = append(found, client.checkApp(ctx))
	}
	return append(found, client.checkWebSocket(ctx), client.checkUpload(ctx, service.Upload))
}

func (c *Checker) checkDNS(ctx context.Context, host string) ([]string, Finding) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	lookup := c.LookupHost
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}
	addresses, err := lookup(ctx, host)
	if failure, isDNS := errors.AsType[*net.DNSError](err); isDNS && failure.IsNotFound {
		return nil, problem("DNS", "%s has no address.", host).advise("Give it an A record with the address of this machine, and check that the domain has not expired.")
	} else if err != nil {
		return nil, problem("DNS", "%s cannot be looked up: %v.", host, err).advise("Check the name servers of the domain, and those of this machine.")
	}
	addresses = addresses[:min(len(addresses), maxAddresses)]
	return addresses, ok("DNS", "%s leads to %s.", host, strings.Join(addresses, ", "))
}

func (c *Checker) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, min(c.Timeout, dialTimeout))
	defer cancel()
	if c.Dial != nil {
		return c.Dial(ctx, "tcp", address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// checkAddresses connects to every address, because a forgotten record locks out only some users. It returns the
// first one that works, with its port.
func (c *Checker) checkAddresses(ctx context.Context, origin *url.URL, addresses []string) (reachable string, f Finding) {
	port := origin.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[origin.Scheme]
	}
	var closed, unroutable []string
	for _, ip := range addresses {
		address := net.JoinHostPort(ip, port)
		conn, err := c.dial(ctx, address)
		switch {
		case err == nil:
			_ = conn.Close() // nothing was sent
			reachable = cmp.Or(reachable, address)
		case errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, syscall.EAFNOSUPPORT), net.ParseIP(ip).IsLoopback():
			unroutable = append(unroutable, ip) // users are not sent to a loopback address, which comes from /etc/hosts
		default:
			closed = append(closed, ip)
		}
	}
	if reachable == "" {
		closed = addresses
	}
	switch {
	case closed != nil:
		return reachable, problem("address", "Port %s of %s does not accept connections.", port, strings.Join(closed, ", ")).
			advise("Correct or delete the DNS record if it is not of this service. Otherwise, open the port in the firewall, and start your proxy if you have one.")
	case unroutable != nil:
		return reachable, note("address", "This machine cannot connect to %s.", strings.Join(unroutable, ", ")).
			advise("Delete that DNS record if it is not of this service.")
	default:
		return reachable, ok("address", "Port %s accepts connections.", port)
	}
}

// checkCertificate also reports whether clients accept the certificate.
func (c *Checker) checkCertificate(ctx context.Context, host, address string) (f Finding, usable bool) {
	const advice = "If Catbird gets the certificate, its log says why it cannot: {errors}. Otherwise, renew that of your proxy."
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	leaf, err := c.handshake(ctx, host, address)
	if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && time.Now().After(invalid.Cert.NotAfter) {
		return problem("certificate", "The certificate expired %s ago, so nobody can connect.", span(time.Since(invalid.Cert.NotAfter))).advise(advice), false
	}
	if _, is := errors.AsType[x509.HostnameError](err); is {
		return problem("certificate", "The certificate at %s is not for %s.", address, host).
			advise("Check that the DNS record leads to this service, and that your proxy serves this domain."), false
	}
	if err != nil {
		return problem("certificate", "There is no certificate that browsers accept: %v.", err).advise(advice), false
	}
	left := time.Until(leaf.NotAfter)
	if left < min(leaf.NotAfter.Sub(leaf.NotBefore)/5, certificateWarning) {
		return problem("certificate", "The certificate expires in %s, and has not been renewed.", span(left)).advise(advice), true
	}
	return ok("certificate", "The certificate is valid for %s.", span(left)), true
}

func (c *Checker) handshake(ctx context.Context, host, address string) (*x509.Certificate, error) {
	conn, err := c.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	secure := tls.Client(conn, &tls.Config{ServerName: host, RootCAs: c.Roots})
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secure.ConnectionState().PeerCertificates[0], nil
}
