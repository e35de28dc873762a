package nearest

import "testing"

func TestWord(t *testing.T) {
	candidates := []string{"Stock", "Orders", "Borders", "Billing"}
	for typed, want := range map[string]string{
		"Odrers": "Orders", "billing": "Billing", "Stocks": "Stock", "Xorders": "Borders", "Payments": "", "": "",
	} {
		if got := Word(typed, candidates); got != want {
			t.Errorf("%q is taken for %q, want %q", typed, got, want)
		}
	}
}
