# Lists the folder $1 as "TYPE SIZE TIME PATH", with a NUL before each. TYPE is f for a file, d for a folder that is
# empty or isn't entered, and - for what can't be read. Before that it says whether it has come through sudo.
cd -- "$1" || exit 1
printf '\0%s' "${SUDO_USER:+sudo}"
find -L . -mindepth 1 \( -name node_modules -o -name .git -o -name .venv -o -name __pycache__ \
	-o -name botnode-releases -o -name botnode-aside -o -name botnode-data \) -prune -printf '\0d 0 %T@ %P' \
	-o ! -readable -prune -printf '\0- %s %T@ %P' \
	-o -type d -empty -printf '\0d 0 %T@ %P' \
	-o -type f -printf '\0f %s %T@ %P' 2>/dev/null
exit 0
