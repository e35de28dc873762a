// Package synapse provides Apache Synapse, the engine from which WSO2's gateway is derived, to the
// tests. It fetches the server with Maven, and writes its settings and APIs.
package synapse
