// Package certificates makes and renews the certificates of the cluster's own CA.
//
//   - Signer signs for other nodes, with the CA in the log. Every member of Raft has
//     the CA's key, so every member can sign.
//   - SelfSigner signs for this node alone. RenewExpired uses it when the certificate
//     expired while the daemon was off. Without it, a cluster that was off as a whole
//     could not start.
//   - Renewer renews this node's certificate in time, and writes the CAs that the log
//     names to the node's CA file.
//
// With certificates of an operator's own PKI, nothing is signed. The Renewer then only
// reads the files again when they change.
//
// Package node runs one Renewer, on one goroutine. Package api uses the Signer, which
// is safe for concurrent use.
package certificates
