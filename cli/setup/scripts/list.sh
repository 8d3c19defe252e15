# Lists the files of the folder $1 as "SIZE TIME PATH", with a NUL before each. Before that it says whether it has come
# through sudo.
cd -- "$1" || exit 1
printf '\0%s' "${SUDO_USER:+sudo}"
find -L . \( -name node_modules -o -name .git -o -name .venv -o -name venv -o -name __pycache__ \
	-o -name botnode-releases \) -prune -o -type f -printf '\0%s %T@ %P' 2>/dev/null
exit 0
