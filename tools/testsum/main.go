package main

import (
	"flag"
	"fmt"
	"io"
	"os"
)

func main() {
	noskip := flag.Bool("noskip", false, "fail if a test was skipped")
	earlier := flag.String("earlier", "", "`file` with the events of an earlier run, which count too")
	skipped := flag.Bool("skipped", false, "only list the skipped tests of each package")
	flag.Parse()
	var err error
	ok := true
	if *skipped {
		err = listSkipped(os.Stdin, os.Stdout)
	} else {
		ok, err = run(*earlier, *noskip, os.Stdin, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testsum:", err)
	}
	if err != nil || !ok {
		os.Exit(1)
	}
}

// run prints the report and reports whether the tests passed.
func run(earlier string, noskip bool, in io.Reader, out io.Writer) (ok bool, err error) {
	s := newSummary()
	if earlier != "" {
		f, err := os.Open(earlier)
		if err != nil {
			return false, err
		}
		defer f.Close()
		if err := s.read(f, io.Discard); err != nil {
			return false, fmt.Errorf("%s: %w", earlier, err)
		}
	}
	if err := s.read(in, out); err != nil {
		return false, err
	}
	n := s.print(out)
	return n.failed == 0 && n.broken == 0 && n.passed > 0 && (n.skipped == 0 || !noskip), nil
}
