# shellcheck shell=sh
# Prints "SHA256  ./PATH" for the files of the folder $1 that standard input names, each followed by a NUL.
cd -- "$1" || exit 1
command -v sha256sum >/dev/null || {
	echo "sha256sum is missing; install coreutils" >&2
	exit 1
}
echo
xargs -0r sha256sum 2>/dev/null
exit 0
