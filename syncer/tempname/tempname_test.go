package tempname

import "testing"

func TestNamesOfProgramsAreTemporary(t *testing.T) {
	for _, path := range []string{
		".f.xml.ke5ZkT", "api/.f.xml.abcdef", ".h.SMxbo4", ".current.20406", "conf/.~tmp~", "conf/.~tmp~/f.xml",
		"sedxrUhKe", "XXwxG6W4", "CujE60kM", "x.xml.dpkg-new", "conf.dpkg-new/x.xml", "x.xml.dpkg-tmp", "x.xml;65a1b2c3",
		".ansible_tmpk2j4h1x.xml", ".4711.1700000000.25.tmp", "x.xml.filepart", "x.xml.part", "x.xml.crdownload",
		"deploy8123456789.tmp", "..data_tmp", "tmp-link", "synapse-configs/__tmp1700000000000/api/a.xml",
		"tmp.Ab3dEf9hIj/x.xml", "tmpk2j4_h1x", ".tmpAb3dEf", "x.xml.tmp.4711", "x.xml.tmp4711", ".in.x.xml.",
	} {
		if !Is(path) {
			t.Errorf("%q is not temporary", path)
		}
	}
}

func TestOrdinaryNamesAreNotTemporary(t *testing.T) {
	for _, path := range []string{
		"", ".", "api/x.xml", ".htaccess", ".config", ".env.local", ".gitlab-ci.yml", "x.config", "tmp", "tmp/x.xml", "temp/x.xml",
		"x.tmpl", "x.tmp.xml", "template.xml", "part", "partners/x.xml", "a.part/x.xml", "sediments/x.xml", "sed.conf", "Customer",
		"..data", "..2024_01_01_12_00_00.123456789/x.xml", ".worktrees/0123abc/x.xml", "__tmp", "a;b", "x.xml.dpkg-dist",
	} {
		if Is(path) {
			t.Errorf("%q is temporary", path)
		}
	}
}
