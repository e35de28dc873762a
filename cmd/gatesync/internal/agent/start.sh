# Starts gatesync with the arguments of this shell. The sender sets these variables first:
#
#   mark       begins each line for the sender
#   installed  the program to prefer, if the host has it
#   machines   the outputs of `uname -m` that can run the sender's program
#   digest     the SHA-256 of the sender's program
#   size       its length in bytes
#   reserve    the KiB that a kept copy must leave free
#   keep       "yes" unless this is a dry run
#
# The sender answers "send" with the program, and sends nothing else before "run".

say() { printf '\n%s %s\n' "$mark" "$*"; }
fail() { say "$@"; exit 1; }
skip() { say skip "$dir: $*"; return 1; }

# private reports whether a file belongs to this user and no other user can write to it.
private() {
	[ -O "$1" ] && case $(ls -ldL "$1") in ?????w* | ????????w*) false ;; esac
}

# verified reports whether descriptor 4 is the sender's program. The descriptor is also what runs, so a
# file that takes its name afterwards does not matter.
verified() {
	private /proc/self/fd/4 && [ -x /proc/self/fd/4 ] && [ "$(sha256sum </proc/self/fd/4)" = "$digest  -" ]
}

# prune removes abandoned uploads, copies unused for 30 days, and all but the 3 copies used last.
prune() {
	find "$dir/." -name 'upload.*' -mmin +10 -exec rm -f {} +
	find "$dir/." -name 'gatesync-*' -mtime +30 -exec rm -f {} +
	(cd "$dir" && ls -td gatesync-* | tail -n +4 | while read -r old; do rm -f "./$old"; done)
} 2>/dev/null

# cached opens the copy in $dir, if it is intact.
cached() {
	[ ! -L "$dir" ] && private "$dir" && [ -f "$dir/$name" ] && [ -r "$dir/$name" ] || return 1
	command exec 4<"$dir/$name" && verified
}

# prepare makes $dir. Under sudo, HOME may be another user's, who must not get a directory of root.
prepare() {
	if [ "$dir" = "$cache" ]; then
		parent=$dir
		while [ ! -e "$parent" ]; do parent=$(dirname "$parent"); done
		[ -O "$parent" ] || skip "$parent belongs to another user" || return
	fi
	why=$(mkdir -p "$dir" 2>&1) || skip "cannot be created: ${why##*: }" || return
	[ ! -L "$dir" ] && private "$dir" || skip "is a link, or another user can write to it"
}

# usable creates the file $upload in $dir, if the directory has room and allows programs. An empty
# file runs as an empty script.
usable() {
	free=$(df -Pk "$dir" 2>/dev/null | { read -r _ && read -r _ _ _ free _ && echo "$free"; })
	case $free in
	'' | *[!0-9]*) ;;
	*) [ "$free" -gt $((size / 1024 + reserve)) ] || skip "has too little free space" || return ;;
	esac
	made=$(mktemp "$dir/upload.XXXXXXXX" 2>&1) || skip "is not writable: ${made##*: }" || return
	upload=$made
	chmod 700 "$upload" && "$upload" 2>/dev/null || skip "does not allow programs (noexec)"
}

# receive writes the program to $upload and opens it. After a failed write it reads the rest, so that
# the next directory can be tried. A dry run removes the name first, so that even a kill leaves nothing.
receive() {
	exec 3>"$upload" 4<"$upload"
	[ "$keep" = yes ] || rm -f "$upload"
	say send
	why=$(head -c "$size" | { cat 2>&1 >&3 || { cat >/dev/null; false; }; })
	written=$?
	exec 3>&-
	[ $written = 0 ] || skip "cannot be written: ${why##*: }" || return
	verified || fail damaged
	why=$(/proc/self/fd/4 version 2>&1 </dev/null) || fail broken "$why"
}

# run replaces this shell with the program.
run() {
	if [ "$keep" = yes ]; then
		touch -c "$dir/$name" 2>/dev/null
		prune
	fi
	umask "$mask"
	say run "$path"
	exec /proc/self/fd/4 "$@"
}

case $installed in
"~/"*) installed=$HOME/${installed#??} ;;
esac
# A shell also finds a file that it cannot execute.
if found=$(command -v "$installed") && [ -f "$found" ] && [ -x "$found" ]; then
	say run
	exec "$installed" "$@"
fi
for tool in uname id ls sha256sum mktemp; do
	command -v $tool >/dev/null || fail lacks $tool
done
case "$(uname -s) $machines " in
"Linux"*" $(uname -m) "*) ;;
*) fail machine "$(uname -sm)" ;;
esac
[ -d /proc/self/fd ] || fail lacks /proc

mask=$(umask)
umask 077
upload=
trap 'rm -f "$upload"' EXIT
trap 'exit 1' HUP INT TERM PIPE
name=gatesync-$digest
own=gatesync-programs-$(id -u)
case $XDG_CACHE_HOME in
/*) cache=$XDG_CACHE_HOME/gatesync/programs ;;
*) cache=$HOME/.cache/gatesync/programs ;;
esac

# TMPDIR replaces the system's temporary directories. Empty entries are left out.
case $TMPDIR in
/*) first=$TMPDIR second= third= ;;
*) first=/var/tmp second=/tmp third=/dev/shm ;;
esac

for dir in "$cache" "${first:+$first/$own}" "${second:+$second/$own}" "${third:+$third/$own}"; do
	path=$dir/$name
	[ -n "$dir" ] && cached && run "$@"
done

if [ "$keep" = yes ]; then
	for dir in "$cache" "${first:+$first/$own}" "${second:+$second/$own}" "${third:+$third/$own}"; do
		path=$dir/$name
		if [ -n "$dir" ] && prepare && { prune; usable; } && receive; then
			[ ! -d "$path" ] || rm -rf "$path"
			mv -f "$upload" "$path" || path=
			rm -f "$upload"
			run "$@"
		fi
		exec 4<&-
		rm -f "$upload"
	done
else
	path= reserve=0
	for dir in "$third" "$second" "$first" "$HOME"; do
		[ -n "$dir" ] && usable && receive && run "$@"
		exec 4<&-
		rm -f "$upload"
	done
fi
fail nowhere
