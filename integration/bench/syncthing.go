package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// syncthing runs one daemon for each directory, with the shortest delay that it allows.
var syncthing = program{"Syncthing", []string{"syncthing", "syncthing"}, func(b *sandbox, count int) (*copies, error) {
	c, err := b.newCopies(count)
	if err != nil {
		return nil, err
	}
	type device struct{ root, home, id, addr, gui string }
	var all []device
	var devices, members strings.Builder
	for i, root := range append([]string{c.source}, c.roots...) {
		home, err := b.sub(fmt.Sprint("syncthing", i))
		if err != nil {
			return nil, err
		}
		if _, err := b.run("syncthing", "generate", "--home="+home); err != nil {
			return nil, err
		}
		id, err := b.run("syncthing", "--home="+home, "--device-id")
		if err != nil {
			return nil, err
		}
		d := device{root, home, strings.TrimSpace(string(id)), b.addr(), b.addr()}
		all = append(all, d)
		fmt.Fprintf(&devices, `<device id=%q name="n%d"><address>tcp://%s</address></device>`+"\n", d.id, i, d.addr)
		fmt.Fprintf(&members, `<device id=%q></device>`+"\n", d.id)
	}
	var daemons []*daemon
	launch := func(d device) error {
		p, err := b.start(exec.Command("syncthing", "serve", "--home="+d.home, "--no-browser", "--no-restart", "--no-upgrade"))
		daemons = append(daemons, p)
		return err
	}
	for _, d := range all {
		err := errors.Join(os.MkdirAll(filepath.Join(d.root, ".stfolder"), 0o755),
			os.WriteFile(filepath.Join(d.home, "config.xml"), fmt.Appendf(nil, syncthingConfig, d.root, &members, &devices, d.gui, d.addr), 0o600))
		if err == nil {
			err = launch(d)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, d := range all {
		err := b.until("Syncthing has scanned and connected", func() error {
			return errors.Join(connected(d.gui, count), rescan(d.gui))
		})
		if err != nil {
			return nil, err
		}
	}
	c.again = func() error { return rescan(all[0].gui) }
	c.leave = func() error { b.stop(daemons[1], 15); return nil }
	c.back = func() error { return launch(all[1]) }
	return c, nil
}}

const syncthingConfig = `<configuration version="36">
<folder id="tree" path=%q type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="true" fsWatcherDelayS="1">
%s</folder>
%s<gui enabled="true"><address>%s</address><apikey>bench</apikey></gui>
<options><listenAddress>tcp://%s</listenAddress><globalAnnounceEnabled>false</globalAnnounceEnabled>
<localAnnounceEnabled>false</localAnnounceEnabled><relaysEnabled>false</relaysEnabled><natEnabled>false</natEnabled>
<reconnectionIntervalS>1</reconnectionIntervalS><urAccepted>-1</urAccepted><autoUpgradeIntervalH>0</autoUpgradeIntervalH>
<crashReportingEnabled>false</crashReportingEnabled></options>
</configuration>
`

func rescan(gui string) error {
	_, err := ask(gui, "POST", "/rest/db/scan?folder=tree")
	return err
}

// connected returns an error until a Syncthing has connections to so many others.
func connected(gui string, others int) error {
	var s struct {
		Connections map[string]struct{ Connected bool }
	}
	text, err := ask(gui, "GET", "/rest/system/connections")
	if err = errors.Join(err, json.Unmarshal(text, &s)); err != nil {
		return err
	}
	for _, c := range s.Connections {
		if c.Connected {
			others--
		}
	}
	if others > 0 {
		return fmt.Errorf("%d devices are not connected", others)
	}
	return nil
}

// ask calls the REST interface of a Syncthing.
func ask(gui, method, path string) ([]byte, error) {
	req, err := http.NewRequest(method, "http://"+gui+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-API-Key", "bench")
	res, err := (&http.Client{Timeout: 10 * time.Minute}).Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("from Syncthing: %s: %s", res.Status, text)
	}
	return text, err
}
