package control

// IsChecked reports whether a health hook has a result there. Otherwise Healthy only means that nothing has failed.
func (g Gateway) IsChecked() bool { return g.reported.Hooks.HasHealth }
