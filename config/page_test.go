package config

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// The page of all settings has each key, with the default that the code has.
func TestConfigurationPage(t *testing.T) {
	page, err := os.ReadFile("../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	said := map[string]string{} // what stands in brackets behind a key
	for _, m := range regexp.MustCompile("\\*\\*`([a-z_.]+)`\\*\\*(?: \\(([^)]*)\\))?").FindAllStringSubmatch(string(page), -1) {
		said[m[1]] = m[2]
	}
	def := reflect.ValueOf(Default())
	exists := map[string]bool{}
	for _, l := range leaves(def.Type(), "", nil) {
		exists[l.key] = true
		if value := def.FieldByIndex(l.index); !value.IsZero() && !strings.Contains(said[l.key], "`"+inYAML(value, quote)+"`") {
			t.Errorf("%s: the default is %s, the page says (%s)", l.key, inYAML(value, quote), said[l.key])
		}
	}
	for f := range reflect.TypeFor[Tree]().Fields() {
		if tag(f) != "-" {
			exists[tag(f)] = true
		}
	}
	for key := range exists {
		if _, found := said[key]; !found {
			t.Errorf("the page lacks %s", key)
		}
	}
	for key := range said {
		if !exists[key] {
			t.Errorf("there is no setting %s", key)
		}
	}
}
