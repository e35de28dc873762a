package synapse

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// Ready is what Synapse logs when it has started. It does not deploy files that change earlier.
const Ready = "Server ready"

// Namespace is the attribute that the root element of every artifact has.
const Namespace = `xmlns="http://ws.apache.org/ns/synapse"`

//go:embed axis2.xml
var axis2 string

//go:embed log4j.properties
var log4j string

// Fetch puts Synapse into .tools of the repository, where it stays for the next run, and returns its
// directory. There, lib has the server, and classes has a shorter poll interval and gateways.Tax.
// Several processes may call it at the same time.
func Fetch(repository string) (out string, err error) {
	if out, err = filepath.Abs(filepath.Join(repository, ".tools/synapse")); err != nil {
		return "", err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return "", err
	}
	pom := filepath.Join(repository, "integration/gateways/synapse/pom.xml")
	var text []byte
	for _, network := range [][]string{{"--offline"}, nil} { // offline works from the second run on
		line := append([]string{out, "mvn", "-q", "-B", "-f", pom, "-Dout=" + out, "compile"}, network...)
		if text, err = exec.Command("flock", line...).CombinedOutput(); err == nil {
			return out, nil
		}
	}
	return "", fmt.Errorf("fetch Apache Synapse with Maven: %w\n%s", err, text)
}

// WriteHome makes the home directory of a server that listens on a loopback port and deploys the
// artifacts in the directory artifacts.
func WriteHome(home, artifacts string, port int) error {
	for _, dir := range []string{"conf", "temp", "services", "modules"} {
		if err := os.MkdirAll(filepath.Join(home, dir), 0o755); err != nil {
			return err
		}
	}
	files := map[string]string{"axis2.xml": strings.ReplaceAll(axis2, "PORT", strconv.Itoa(port)), "log4j.properties": log4j}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	if err := os.Symlink(artifacts, home+"/conf/synapse-config"); err != nil && !os.IsExist(err) {
		return err
	}
	return nil
}

// Arguments returns the arguments of java that start the server of a home directory.
func Arguments(home string, classPath ...string) []string {
	return []string{
		"-Dhttp.socket.reuseaddr=true", "-Dlog4j.configuration=file:" + home + "/log4j.properties", "-cp", strings.Join(classPath, ":"),
		"org.apache.synapse.SynapseServer", home, home + "/axis2.xml", home, home + "/conf/synapse-config", home,
	}
}

// API returns an API that handles GET /name with the mediators.
func API(name, mediators string) string {
	return fmt.Sprintf(`<api %s name="%s" context="/%s"><resource methods="GET"><inSequence>%s</inSequence></resource></api>`,
		Namespace, name, name, mediators)
}

// Answer returns the mediators that answer a request with "version N.".
func Answer(version int) string {
	return fmt.Sprintf(`<property name="NO_ENTITY_BODY" scope="axis2" action="remove"/>
<property name="TRANSPORT_HEADERS" scope="axis2" action="remove"/>
<property name="messageType" scope="axis2" value="application/xml"/>
<payloadFactory><format><answer xmlns="">version %d.</answer></format></payloadFactory><respond/>`, version)
}
