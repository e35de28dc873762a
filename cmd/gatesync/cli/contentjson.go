package cli

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
)

// printContent prints the bytes of a file unchanged, or with --json as one object. It never has the whole file in memory.
func (a *app) printContent(copyTo func(io.Writer) error) error {
	if !a.json {
		return copyTo(unescaped(a.Stdout))
	}
	out := bufio.NewWriter(unescaped(a.Stdout)) // an error before the content then leaves no output
	fmt.Fprint(out, `{"content_base64": "`)
	content := base64.NewEncoder(base64.StdEncoding, out)
	if err := copyTo(content); err != nil {
		return err
	}
	if err := content.Close(); err != nil {
		return err
	}
	fmt.Fprintln(out, `"}`)
	return out.Flush()
}
