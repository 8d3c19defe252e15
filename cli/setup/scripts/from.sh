# Looks for the bot on the host of --from, whose folder is $1. It needs rivals.sh and starters.sh.
cd -- "$1" || exit 1
old_folder=$(pwd -P)
rivals ""
starters
machine_id
exit 0
