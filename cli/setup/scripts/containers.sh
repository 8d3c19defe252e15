# shellcheck shell=sh
# Describes what Docker has of the folder $1. It needs rivals.sh, starters.sh and saved.sh. Besides their lines, it
# prints:
#
#   container JSON        for each container of the folder
#   neighbour JSON        for each other container, without its variables
#   file SIZE TIME PATH   for a file that a container of the folder mounts
#   special PATH          for such a socket or device
#   detached NAME         for a volume whose files are on the host only while a container runs
#   compose NAME          if the folder has a compose file, with the name of its project
#   volume NAME           for each volume of that project
#   installed docker      if the host has that program
#
# For a container that may be the bot, it also prints:
#
#   listens /NAME ADDRESS   for each of its TCP ports, as /proc/net/tcp has it
#   written /NAME PATH      for what it has written outside of its mounts; the PATH / says that this is unknown
#   localtime /NAME TEXT    where its /etc/localtime leads, or else the last line of that file
export LC_ALL=C
cd -- "$1" || exit 1
old_folder=$(pwd -P)
printf '\nfolder %s\n' "$old_folder"
host_zone
! command -v docker >/dev/null || echo installed docker
bots=$(containers)
printf '%s\n' "$bots"

# look_inside describes the container with the id $1, the name $2 and the process $3.
look_inside() {
	# In the host's own network, the ports of all programs would be listed.
	if network=$(readlink "/proc/$3/ns/net") && [ "$network" != "$(readlink /proc/self/ns/net)" ]; then
		cat "/proc/$3/net/tcp" "/proc/$3/net/tcp6" | awk -v name="$2" '$4 == "0A" { print "listens", name, $2 }'
	fi
	{ ask_docker diff "$1" || echo 'A /'; } | grep -avE '/(node_modules|__pycache__)/' |
		sed -n "s|^[AC] |written $2 |p"
	zone=$(ask_docker cp "$1:/etc/localtime" - | tar -tvf - | sed -n 's/.* -> //p')
	[ -n "$zone" ] || zone=$(ask_docker cp "$1:/etc/localtime" - | tar -xOf - | tail -n 1)
	printf 'localtime %s %s\n' "$2" "$zone"
} 2>/dev/null

for id in $(ask_docker ps --all --quiet); do
	if ! folder_of_container "$id" >/dev/null; then
		ask_docker inspect --format \
			'neighbour {"Name":{{json .Name}},"Mounts":{{json .Mounts}},"NetworkSettings":{{json .NetworkSettings}}}' "$id"
		continue
	fi
	ask_docker inspect --format 'container {{json .}}' "$id"
	ask_docker inspect --format '{{range .Mounts}}{{println .Source}}{{end}}' "$id" | while read -r source; do
		if [ -f "$source" ]; then
			stat -L -c 'file %s %Y %n' -- "$source"
		elif [ -e "$source" ] && [ ! -d "$source" ]; then
			printf 'special %s\n' "$source"
		fi
	done
	ask_docker inspect --format '{{.Name}} {{.State.Pid}}' "$id" | while read -r name pid; do
		if printf '%s\n' "$bots" | cut -f 6 | grep -qxF -- "${name#/}"; then
			look_inside "$id" "$name" "$pid"
		fi
	done
done
volumes=$(ask_docker volume ls --quiet) || volumes=
if [ -n "$volumes" ]; then
	# shellcheck disable=SC2086 # each name is an argument
	ask_docker volume inspect --format '{{if or .Options (ne .Driver "local")}}detached {{.Name}}{{end}}' $volumes
fi
for file in compose.yaml compose.yml docker-compose.yaml docker-compose.yml; do
	[ -f "$file" ] || continue
	project=$({
		sed -n 's/^COMPOSE_PROJECT_NAME=//p' .env 2>/dev/null
		sed -n 's/^name:\([^#]*\).*/\1/p' "$file"
		printf '%s\n' "${old_folder##*/}"
	} | head -n 1 | tr '[:upper:]' '[:lower:]' | tr -cd 'a-z0-9_-')
	printf 'compose %s\n' "$project"
	ask_docker volume ls --quiet --filter "label=com.docker.compose.project=$project" | sed 's/^/volume /'
	break
done
exit 0
