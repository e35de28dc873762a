package public

import (
	"reflect"
	"time"

	"github.com/gatesync/gatesync/internal/base/quote"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

// Status returns a status without output, and with the findings that follow from the rest.
func Status(s status.Status, now time.Time) status.Status {
	s = Of(s)
	s.Findings = diagnosis.Diagnose(s, now)
	return s
}

// Of returns a deep copy of a report without the output of hooks, which can quote a file.
// It visits every text, because many fields repeat why a hook has failed.
func Of[T any](report T) (out T) {
	copyPublic(reflect.ValueOf(&out).Elem(), reflect.ValueOf(report), "")
	return out
}

func copyPublic(to, from reflect.Value, field string) {
	switch kind := from.Kind(); {
	case kind == reflect.String && field == "Output" && from.Len() > 0:
		to.SetString(quote.Hidden)
	case kind == reflect.String && field != "Path":
		to.SetString(quote.Hide(from.String()))
	case kind == reflect.Pointer && !from.IsNil():
		to.Set(reflect.New(from.Type().Elem()))
		copyPublic(to.Elem(), from.Elem(), field)
	case kind == reflect.Slice && from.Len() > 0 && field != "Path" && field != "Changes":
		to.Set(reflect.MakeSlice(from.Type(), from.Len(), from.Len()))
		for i := range from.Len() {
			copyPublic(to.Index(i), from.Index(i), field)
		}
	case from.Type() == reflect.TypeFor[status.Finding]():
		to.Set(reflect.ValueOf(Finding(from.Interface().(status.Finding))))
	case kind == reflect.Struct && from.Type() != reflect.TypeFor[time.Time]():
		for i := range from.NumField() {
			if to.Field(i).CanSet() {
				copyPublic(to.Field(i), from.Field(i), from.Type().Field(i).Name)
			}
		}
	default:
		to.Set(from)
	}
}

// Finding is Of for a finding that a member has sent. That member has made the detail from its whole status, with all output.
func Finding(f status.Finding) status.Finding {
	f.Detail = ""
	f.Title = quote.Hide(f.Title)
	f.Advice = quote.Hide(f.Advice)
	return f
}
