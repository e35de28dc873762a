package integration

import (
	"fmt"
	"strings"
)

// This file has the deployment tools of unattended_test.go, and the releases that they deploy.

// tool is one way to deploy a release. Its scripts run in bash as the gateway's user, with these variables:
//
//	RELEASE  the directory with the files of the release
//	VERSION  its number
//	TREE     the tree on this node
//	HOME     a directory of this tool on this node
//	SHARED   a directory of this tool for all nodes, with a copy of testdata/tools
type tool struct {
	name    string // also of its tree
	release func(version int) map[string]string
	pack    string // runs once for each release, before it is deployed
	install string // deploys the first release; "": deploy does
	deploy  string
}

const (
	copyRelease = `cp -r "$RELEASE"/. "$TREE"`
	packTar     = `tar cf "$RELEASE.tar" -C "$RELEASE" .`
)

func tools() []tool {
	return []tool{
		{name: "rsync", release: growingRelease, deploy: `rsync -a "$RELEASE/" "$TREE/"`},
		{name: "rsync-delete", release: changingRelease, deploy: `rsync -a --delete "$RELEASE/" "$TREE/"`},
		{name: "rsync-delay-updates", release: changingRelease, deploy: `rsync -a --delete --delay-updates "$RELEASE/" "$TREE/"`},
		{name: "rsync-inplace", release: growingRelease, deploy: `rsync -a --inplace "$RELEASE/" "$TREE/"`},
		// These two take longer than a temporary name waits in a quiet tree.
		{name: "rsync-slow", release: renamedRelease, install: copyRelease, deploy: `rsync -a --delete --bwlimit=40 "$RELEASE/" "$TREE/"`},
		{
			name: "rsync-slow-delay-updates", release: renamedRelease, install: copyRelease,
			deploy: `rsync -a --delete --delay-updates --bwlimit=40 "$RELEASE/" "$TREE/"`,
		},
		{
			name: "git", release: changingRelease,
			pack: `export GIT_DIR=$SHARED/origin.git
				git init -q --bare -b main
				git --work-tree="$RELEASE" add -A
				git --work-tree="$RELEASE" -c user.name=test -c user.email=test@example.org commit -qm "$VERSION"`,
			install: `git clone -q "$SHARED/origin.git" "$TREE"`,
			deploy: `cd "$TREE"
				[ -d .git ] || { git init -q; git remote add origin "$SHARED/origin.git"; }
				git fetch -q
				if [ "$VERSION" = 2 ]; then git pull -q --ff-only; else git reset -q --hard origin/main; fi
				git clean -qfdx`,
		},
		{
			name: "ansible", release: retiringRelease, install: copyRelease,
			deploy: `export ANSIBLE_REMOTE_TMP=$HOME/tmp ANSIBLE_PIPELINING=1
				ansible-playbook -i localhost, -c local -e "release=$RELEASE tree=$TREE ansible_python_interpreter=/usr/bin/python3" \
					"$SHARED/deploy.yml"`,
		},
		{name: "tar", release: growingRelease, pack: packTar, deploy: `tar xf "$RELEASE.tar" -C "$TREE"`},
		{name: "tar-after-rm", release: changingRelease, pack: packTar, deploy: `rm -rf "$TREE"/conf/*; tar xf "$RELEASE.tar" -C "$TREE"`},
		{
			name: "unzip", release: growingRelease, pack: `cd "$RELEASE"; zip -qr "$RELEASE.zip" .`,
			deploy: `unzip -qo "$RELEASE.zip" -d "$TREE"`,
		},
		{
			name: "sed", release: editedRelease, install: copyRelease,
			deploy: `sed -i "s/version=\"[0-9]*\"/version=\"$VERSION\"/" "$TREE"/conf/*.xml`,
		},
		{
			name: "dpkg", release: changingRelease,
			pack: `cp -a "$RELEASE" "$RELEASE.package"; cd "$RELEASE.package"; mkdir DEBIAN
				printf '%s\n' 'Package: apis' "Version: $VERSION" 'Architecture: all' 'Maintainer: test <test@example.org>' \
					'Description: APIs' >DEBIAN/control
				dpkg-deb -Znone --root-owner-group --build . "$RELEASE.deb"`,
			deploy: `mkdir -p "$HOME/dpkg"
				dpkg --force-not-root,bad-path --admindir="$HOME/dpkg" --instdir="$TREE" --log="$HOME/log" -i "$RELEASE.deb"`,
		},
		{name: "sftp", release: growingRelease, deploy: `echo "put -r $RELEASE/conf $TREE" | sftp -q -b - -D ` + sftpServer},
		{
			name: "sftp-rename", release: editedRelease, install: copyRelease,
			deploy: `cd "$RELEASE"
				for f in conf/*; do printf '%s\n' "put $f $TREE/$f.filepart" '!sleep 0.05' "rename $TREE/$f.filepart $TREE/$f"; done |
					sftp -q -b - -D ` + sftpServer,
		},
		{
			name: "java", release: growingRelease,
			pack:   `cd "$SHARED"; [ -f Deploy.class ] || javac -J-XX:TieredStopAtLevel=1 -J-XX:-UsePerfData Deploy.java`,
			deploy: `java -Xint -XX:-UsePerfData -cp "$SHARED" Deploy "$RELEASE" "$TREE"`,
		},
	}
}

const sftpServer = "/usr/lib/openssh/sftp-server"

// releaseFiles is the number of files that each release changes. The deletion guard allows fewer to go.
const releaseFiles = 30

func apiText(number, version int) string {
	return fmt.Sprintf("<api name=\"a%d\" version=\"%d\"/>\n", number, version)
}

// editedRelease has the same paths in each version.
func editedRelease(version int) map[string]string {
	release := map[string]string{}
	for i := range releaseFiles {
		release[fmt.Sprintf("conf/api%d.xml", i)] = apiText(i, version)
	}
	return release
}

// changingRelease also has a file that stays, and a folder that only this version has.
func changingRelease(version int) map[string]string {
	release := editedRelease(version)
	release["conf/main.conf"] = "include *.xml\n"
	for i := range 3 {
		release[fmt.Sprintf("conf/v%d/extra%d.xml", version, i)] = apiText(100+i, version)
	}
	return release
}

// growingRelease keeps the folders of earlier versions, for tools that delete nothing.
func growingRelease(version int) map[string]string {
	release := map[string]string{}
	for v := 1; v <= version; v++ {
		for path, text := range changingRelease(v) {
			release[path] = text
		}
	}
	return release
}

// renamedRelease has 300 kB, and each version has other names for all of its files but one.
func renamedRelease(version int) map[string]string {
	release := map[string]string{"main.conf": "include conf/*.xml\n"}
	for i := range releaseFiles {
		release[fmt.Sprintf("conf/api%d-v%d.xml", i, version)] = apiText(i, version) + strings.Repeat("<!-- -->\n", 1100)
	}
	return release
}

// retiringRelease has few files, because Ansible starts several programs for each. The version that
// is deployed on all nodes drops a folder that is most of the tree.
func retiringRelease(version int) map[string]string {
	release := map[string]string{"conf/a.xml": apiText(1, version), "conf/b.xml": apiText(2, version)}
	for i := range releaseFiles {
		if version < versionForAllNodes {
			release[fmt.Sprintf("retired/api%d.xml", i)] = apiText(100+i, 1)
		}
	}
	return release
}
