# shellcheck shell=sh
# Describes what Docker has of the folder $1. It needs rivals.sh and starters.sh. Besides their lines, it prints:
#
#   container JSON   for each container of the folder
#   file PATH        for what such a container mounts that is no folder
#   detached NAME    for a volume whose files are on the host only while a container runs
#   compose NAME     if the folder has a compose file, with the name of its project
#   volume NAME      for each volume of that project
export LC_ALL=C
cd -- "$1" || exit 1
old_folder=$(pwd -P)
printf '\nfolder %s\n' "$old_folder"
containers
for id in $(ask_docker ps --all --quiet); do
	folder_of_container "$id" >/dev/null || continue
	ask_docker inspect --format 'container {{json .}}' "$id"
	ask_docker inspect --format '{{range .Mounts}}{{println .Source}}{{end}}' "$id" | while read -r source; do
		[ ! -e "$source" ] || [ -d "$source" ] || printf 'file %s\n' "$source"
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
