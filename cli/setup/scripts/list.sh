# Lists the processes of the bot in the folder $1 of its old server. After a NUL it lists the folder's files,
# with a NUL after each.
cd -- "$1" || exit 1
rivals "$(pwd -P)" ""
printf '\0'
find -L . \( -name node_modules -o -name .git -o -name .venv -o -name venv -o -name __pycache__ \
	-o -name botnode-releases \) -prune -o -type f -print0 2>/dev/null
exit 0
