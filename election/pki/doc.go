// Package pki manages the cluster's CA, the members' certificates and the join tokens. On each host, a [Certificates] renews
// the certificate. On the leader, the [registrar] issues certificates and tokens, and replaces the CA. Package trust
// has the cryptography.
//
// [Certificates.Maintain] runs in one goroutine, and all other methods are safe for concurrent use.
package pki
