package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"unicode/utf8"

	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
)

// maxJSONChunk is how many bytes of a diff are encoded at once. Their JSON can be six times as long.
const maxJSONChunk = 64 << 10

// changesEncoder writes the JSON of `show`, `diff` and `log` file by file, so that only one
// comparison is in memory. The layout is that of printJSON.
type changesEncoder struct {
	w   *bufio.Writer // remembers its first error
	err error         // the first of the encoder
}

func (a *app) changesEncoder() *changesEncoder { return &changesEncoder{w: bufio.NewWriter(a.Stdout)} }

func (e *changesEncoder) write(s string) {
	if e.w.Available() < len(s) { // a character must not be split between two writes
		_ = e.w.Flush() // end reports the error
	}
	_, _ = e.w.Write([]byte(s))
}

// encode returns the JSON of a value that starts at an indentation, without its last bytes.
func (e *changesEncoder) encode(v any, indent, without string) string {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetIndent(indent, "  ")
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil && e.err == nil {
		e.err = err
	}
	return string(bytes.TrimSuffix(b.Bytes(), []byte(without+"\n")))
}

// object writes head with the compared changes in its last field, which must be an empty list.
func (e *changesEncoder) object(ctx context.Context, c client.Client, head any, indent string, changes []manifest.Committed) error {
	e.write(e.encode(head, indent, "]\n"+indent+"}"))
	separator := ""
	err := c.Compare(ctx, changes, func(d client.Difference) error {
		e.write(separator + "\n" + indent + "    ")
		e.change(d, indent+"    ")
		separator = ","
		return e.err
	})
	if err != nil {
		return err
	}
	if len(changes) > 0 {
		e.write("\n" + indent + "  ")
	}
	e.write("]\n" + indent + "}")
	return nil
}

func (e *changesEncoder) change(d client.Difference, indent string) {
	closing := "\n" + indent + "}"
	e.write(e.encode(newJSONDifference(d), indent, closing))
	if d.Text != "" {
		e.write(",\n" + indent + `  "diff": "`)
		for text := d.Text; text != ""; {
			n := min(len(text), maxJSONChunk)
			for n < len(text) && n < maxJSONChunk+utf8.UTFMax && !utf8.RuneStart(text[n]) {
				n++
			}
			e.write(e.encode(text[:n], "", `"`)[1:])
			text = text[n:]
		}
		e.write(`"`)
	}
	e.write(closing)
}

// end completes the document.
func (e *changesEncoder) end() error {
	e.write("\n")
	if e.err != nil {
		return e.err
	}
	return e.w.Flush()
}

// printCompared prints one document: head, with the compared changes. See changesEncoder.object.
func (a *app) printCompared(ctx context.Context, c client.Client, head any, changes []manifest.Committed) error {
	out := a.changesEncoder()
	if err := out.object(ctx, c, head, "", changes); err != nil {
		return err
	}
	return out.end()
}
