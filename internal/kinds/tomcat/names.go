package tomcat

import (
	"path"
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// This file has Tomcat's rules for the names of WARs, folders and contexts.

const rootName = "ROOT"

func isWAR(p manifest.Path) bool { return fileCheck{}.FormatOf(p) != nil }

// warOf returns the file of a context, such as shop#v2##3.war for /shop/v2##3.
func warOf(context string) manifest.Path {
	name := strings.ReplaceAll(strings.TrimPrefix(context, "/"), "/", "#")
	if name == "" || strings.HasPrefix(name, "##") {
		name = rootName + name
	}
	return manifest.Path(name + ".war")
}

// folderOf returns the folder into which Tomcat unpacks a WAR. That of a folder is the folder itself.
func folderOf(war manifest.Path) manifest.Path {
	if !isWAR(war) {
		return war
	}
	return war[:len(war)-len(path.Ext(string(war)))]
}

// contextPathOf returns the path under which Tomcat serves a folder, such as /shop/v2 for shop#v2##3. That of ROOT is "".
func contextPathOf(folder manifest.Path) string {
	name, _, _ := strings.Cut(string(folder), "##")
	if name == rootName {
		return ""
	}
	return "/" + strings.ReplaceAll(name, "#", "/")
}
