package carbon

import (
	"path"
	"slices"
	"strings"
)

// This file recognizes some files of the products by their paths alone.

// IsRuntimeState reports whether a gateway deletes a file in its ordinary work. Micro Integrator's registry has three
// files for each message processor that was switched, and loses them at each update of the processor's CAR.
func IsRuntimeState(path string) bool {
	return strings.HasPrefix(path, "governance/repository/components/org.apache.synapse.message.processor/")
}

// MayStayOpen reports whether a file is in a directory whose documents a gateway may never close.
func MayStayOpen(path string) bool {
	return strings.Contains("/"+path, "/userstores/") || strings.Contains("/"+path, "/synapse-configs/")
}

// AdmitsUsers reports whether a file is one of WSO2's user stores. The path may begin with the name of its tree.
func AdmitsUsers(file string) bool {
	return path.Ext(file) == ".xml" && path.Base(path.Dir(file)) == "userstores"
}

// IsService reports whether a product deploys a service from a file. A tree may begin at any level above the file.
func IsService(file string) bool {
	dir := path.Dir(file)
	isAtTop := dir == "."

	switch folder := path.Base(dir); path.Ext(file) {
	case ".car":
		return folder == "carbonapps" || isAtTop
	case ".dbs":
		return folder == "dataservices"
	case ".aar":
		return folder == "axis2services"
	case ".siddhi":
		return folder == "siddhi-files" || isAtTop
	case ".siddhiql":
		return folder == "executionplans"
	case ".xml":
		ofSynapse := []string{"api", "proxy-services", "inbound-endpoints", "tasks", "message-processors"}
		handlesEvents := folder == "eventpublishers" || folder == "eventreceivers"
		return handlesEvents || IsSynapseFile(file) && slices.Contains(ofSynapse, folder)
	}
	return false
}

// IsSynapseFile reports whether a file is a document in some folder of a Synapse configuration.
func IsSynapseFile(file string) bool {
	configuration := path.Dir(path.Dir(file))
	isInConfiguration := configuration == "." || configuration == "default" || path.Base(path.Dir(configuration)) == "synapse-configs"
	return isInConfiguration && path.Ext(file) == ".xml"
}

// IsNamedByPublisher reports whether a file has a name that API Manager's Publisher gives to the parts of an API.
func IsNamedByPublisher(file string) bool {
	isPart := IsSynapseFile(file) && slices.Contains([]string{"api", "endpoints", "sequences"}, path.Base(path.Dir(file)))
	return isPart && strings.Contains(path.Base(file), "--")
}
