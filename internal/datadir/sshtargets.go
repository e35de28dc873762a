package datadir

// SSHTargetsPath is the file that lists the targets to which this node may push over ssh, while
// its settings cannot.
func (d Dir) SSHTargetsPath() string { return d.Path("ssh-targets.json") }

// ReadSSHTargets reads the file at SSHTargetsPath.
func (d Dir) ReadSSHTargets() (entries []string, err error) {
	err = ReadJSON(d.SSHTargetsPath(), &entries)
	return entries, err
}

// WriteSSHTargets replaces the file at SSHTargetsPath.
func (d Dir) WriteSSHTargets(entries []string) error {
	return WriteJSON(d.SSHTargetsPath(), append([]string{}, entries...))
}
