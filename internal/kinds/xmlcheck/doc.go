// Package xmlcheck finds the mistakes for which Woodstox, the parser of WSO2 and Synapse, refuses an XML document.
//
// It reads XML 1.0 and 1.1 with namespaces, as a stream and with bounded memory. It never opens an external
// DTD or entity, so it assumes that they are correct and declare every entity that the document uses.
// It does not use the parser of encoding/xml, because that passes many mistakes and knows no DTD.
//
// TestXMLCheckAgreesWithWoodstox in integration/gateways compares the two. The package is pure, and any
// number of goroutines may use it.
package xmlcheck
