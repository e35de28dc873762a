package main

import (
	"io"
	"strings"
	"testing"
)

func TestListSkipped(t *testing.T) {
	const events = `{"Action":"skip","Package":"q","Test":"TestA/one"}
{"Action":"skip","Package":"q","Test":"TestA/two"}
{"Action":"pass","Package":"q","Test":"TestA"}
{"Action":"skip","Package":"q","Test":"TestB"}
{"Action":"fail","Package":"q","Test":"TestFailed"}
{"Action":"skip","Package":"p","Test":"TestC"}
{"Action":"skip","Package":"p","Test":"TestRanLater"}
{"Action":"pass","Package":"p","Test":"TestRanLater"}
{"Action":"skip","Package":"empty"}`
	var out strings.Builder
	if err := listSkipped(strings.NewReader(events), &out); err != nil {
		t.Fatal(err)
	}
	if want := "p ^(TestC)$\nq ^(TestA|TestB)$\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestSkippedSubtestMustRunLater(t *testing.T) {
	const events = `{"Action":"skip","Package":"p","Test":"TestA/one"}
{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"pass","Package":"p","Test":"TestA"}`
	if ok, err := run("", true, strings.NewReader(events), io.Discard); ok || err != nil {
		t.Errorf("passed: %v, error: %v", ok, err)
	}
}
