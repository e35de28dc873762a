package release

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/gateway"
)

var (
	// sandboxWarning matches what nginx prints only because the check is not root.
	sandboxWarning = regexp.MustCompile(`\[warn\] .*"user" directive makes sense only|\[alert\] could not open error log file`)
	// nginxStamp and haproxyStamp match the time and the process id, which differ in each run.
	nginxStamp   = regexp.MustCompile(`^\d{4}/\d\d/\d\d [\d:]+ (\[\w+\]) \d+#\d+: `)
	haproxyStamp = regexp.MustCompile(`^(\[[A-Z]+\]) +(?:\d+/\d+ )?\(\d+\) : `)
	gatewayError = regexp.MustCompile(`^(nginx: \[(emerg|alert|crit|error)\]|\[ALERT\]) `)
	errorSummary = regexp.MustCompile(`(Error\(s\)|Fatal errors) found in configuration`)
)

// splitOutput returns the error lines of nginx or HAProxy, each once, and the other lines without the sandbox's warnings.
func splitOutput(output string) (errs, others []string) {
	for line := range strings.SplitSeq(output, "\n") {
		line = haproxyStamp.ReplaceAllString(nginxStamp.ReplaceAllString(line, "nginx: $1 "), "$1 ")
		switch {
		case sandboxWarning.MatchString(line) || slices.Contains(errs, line):
		case gatewayError.MatchString(line) && !errorSummary.MatchString(line):
			errs = append(errs, line)
		default:
			others = append(others, line)
		}
	}
	return errs, others
}

// errorsFirst returns the output of a check in the order of splitOutput.
func errorsFirst(output string) string {
	errs, others := splitOutput(output)
	return strings.Join(append(errs, others...), "\n")
}

// refusal returns why a check has failed, in one line that begins with the gateway's error if there is one.
func (o Outcome) refusal() string {
	if errs, _ := splitOutput(o.Output); len(errs) > 0 {
		return strings.Join(errs[:min(len(errs), gateway.MaxReasonLines)], "; ")
	}
	return o.text()
}
