# shellcheck shell=sh
# Connects to the port $2 of the host $1, and prints "unreached REASON" if that fails. A resolver may take 5 s for each
# server that is down.
# shellcheck disable=SC2016 # bash expands them
if said=$(LC_ALL=C timeout 20 bash -c 'exec 3<>"/dev/tcp/$1/$2"' bash "$1" "$2" 2>&1); then
	exit 0
fi
said=$(printf '%s\n' "$said" | head -n 1 | sed 's/.*: //')
printf '\nunreached %s\n' "${said:-no answer within 20 s}"
