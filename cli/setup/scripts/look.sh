# Describes a host, in lines of the form "key value". It changes nothing. $1 is the PATH of the node, and the other
# arguments are the programs that the bot needs. node.sh runs before it.
export LC_ALL=C
export PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH"
node_path=$1
shift
cd /

# as_node finds a program as the node does, which can't look into the users' homes.
as_node() {
	found=$(PATH=$node_path command -v "$1") || return 1
	case $(readlink -f "$found") in
	/home/* | /root/* | "") return 1 ;;
	esac
	echo "$found"
}

echo "system $(uname -s)"
if [ -d /run/systemd/system ]; then
	echo systemd
	systemctl is-active --quiet "$service" && echo active
	systemctl is-enabled --quiet "$service" 2>/dev/null && echo enabled
fi
for installer in apt-get dnf zypper pacman; do
	command -v $installer >/dev/null && echo "installer $installer" && break
done
for program in bash find flock gzip tar timeout useradd; do
	command -v $program >/dev/null || echo "lacks $program"
done
for program; do
	if ! found=$(as_node "$program"); then
		echo "lacks $program"
		continue
	fi
	case $program in
	node) echo "runtime node $("$found" --version)" ;;
	python*)
		echo "runtime $program $("$found" -c 'import sys; print("%d.%d.%d" % sys.version_info[:3])')"
		"$found" -c 'import ensurepip' 2>/dev/null || echo "no-venv $program"
		;;
	esac
done
df -Pk /var/lib /opt /usr/local 2>/dev/null | while read -r _ _ _ free _; do
	echo "free $free"
done
ip -o addr show scope global 2>/dev/null | while read -r _ _ _ address _; do
	echo "address ${address%/*}"
done
grep -qs 'Written by .botnode setup' "$settings_dir/botnode.env" && echo managed
if [ -x "$binary" ]; then
	echo "version $("$binary" version)"
fi
rivals ""
starters
machine_id
exit 0
