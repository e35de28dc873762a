package vfs

import "testing"

func TestVolumeTellsAMountPoint(t *testing.T) {
	top, err := openDir("/")
	if err != nil {
		t.Fatal(err)
	}
	defer top.close()
	plain, err := openDir(t.TempDir() + "/..")
	if err != nil {
		t.Fatal(err)
	}
	defer plain.close()
	volume := func(d dir, name string) (volume int64) {
		err := d.do(func(fd int) error {
			st, err := lstatat(fd, name)
			volume = st.Volume
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return volume
	}
	if volume(top, "proc") == 0 {
		t.Error("/proc is a mount point, and no volume is told")
	}
	if v := volume(plain, "001"); v != 0 {
		t.Errorf("an ordinary directory has volume %d", v)
	}
}
