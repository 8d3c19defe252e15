# shellcheck shell=sh
# Process 1 of a machine, in new namespaces. The arguments are the lab's folder, the machine's name, the folders
# NodeModules and PM2 of Options, the control group of a server with systemd, and the one that caps its memory. The last
# four may be empty. A server goes on with standin.sh or systemd.sh. The file "booted" has this process's id outside,
# once commands can enter.
set -eu
lab=$1
name=$2
modules=$3
pm2=$4
group=$5
memory=$6
disk=$lab/$name
read -r pid _ </proc/self/stat
umask 022

mkdir -p "$disk/etc" "$disk/work"
cd "$disk"
mount -t overlay -o "lowerdir=/etc,upperdir=$disk/etc,workdir=$disk/work" overlay /etc
echo "$name" >/proc/sys/kernel/hostname
rm -f /etc/hosts
cat "$lab/hosts" >/etc/hosts

if [ "$name" = laptop ]; then
	# ssh takes the home folder from /etc/passwd, not from the environment.
	sed -i "s|^root:.*|root:x:0:0:root:$lab/home:/bin/bash|" /etc/passwd
	echo "$pid" >booted
	exec sleep infinity
fi

if [ ! -d var ]; then
	mkdir -p var/lib var/log var/cache var/tmp opt srv usr/local/bin home root tmp
	chmod 1777 tmp var/tmp
	ln -s /run var/run
	if [ -z "$group" ]; then
		install -m 755 "$lab/systemctl" usr/local/bin/
		ln -s systemctl usr/local/bin/journalctl
	fi
	install -m 600 "$lab/$name.key" /etc/ssh/host_key
	install -m 644 "$lab/home/.ssh/id_ed25519.pub" /etc/ssh/authorized_keys
	# Without PAM, a login needs a password field that isn't locked.
	sed -i -E '/^(root|admin|guest|botnode):/d' /etc/passwd /etc/group /etc/shadow /etc/gshadow
	for login in root:0:/root admin:4001:/home/admin guest:4002:/home/guest; do
		IFS=: read -r user id home <<-END
			$login
		END
		echo "$user:x:$id:$id::$home:/bin/sh" >>/etc/passwd
		echo "$user:x:$id:" >>/etc/group
		echo "$user:*:20000::::::" >>/etc/shadow
		install -d -m 700 -o "$id" -g "$id" ".$home"
	done
	echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
	rm -rf /etc/systemd/system/*
	cat >/etc/ssh/sshd_config <<-END
		HostKey /etc/ssh/host_key
		AuthorizedKeysFile /etc/ssh/authorized_keys
		PasswordAuthentication no
		KbdInteractiveAuthentication no
		# The default key exchange takes several times as long.
		KexAlgorithms curve25519-sha256
		Subsystem sftp internal-sftp
	END
fi

if [ -n "$modules" ]; then
	mkdir -p opt/node_modules
	mount --bind -o ro "$modules" opt/node_modules
fi
if [ -n "$pm2" ]; then
	mkdir -p usr/local/lib/node_modules
	mount --bind -o ro "$pm2" usr/local/lib/node_modules
	# The variables turn off pm2's two checks for a newer version.
	cat >usr/local/bin/pm2 <<-'END'
		#!/bin/sh
		PM2_DISCRETE_MODE=1 PM2_DISABLE_VERSION_CHECK=1 exec /usr/local/lib/node_modules/pm2/bin/pm2 "$@"
	END
	chmod 755 usr/local/bin/pm2
fi
# The lab's folder may be hidden by these mounts, so the paths stay relative to the working directory.
for dir in opt srv usr/local home root var tmp; do
	mount --no-canonicalize --rbind "$dir" "/$dir"
done
mount -t tmpfs -o mode=755 tmpfs /run
mount -t proc proc /proc
mkdir -p /run/sshd /run/systemd/system /run/lock
if [ -n "$memory" ]; then
	echo 0 >"$memory/cgroup.procs"
	kib=$(($(cat "$memory/memory.limit_in_bytes") / 1024))
	sed -E "s/^(Mem[A-Za-z]+: +)[0-9]+/\\1$kib/" /proc/meminfo >/run/meminfo
	mount --bind -o ro /run/meminfo /proc/meminfo
	# A unit's sandbox may have a /proc of its own.
	mkdir /run/systemd/system/service.d
	printf '[Service]\nBindReadOnlyPaths=/run/meminfo:/proc/meminfo\n' >/run/systemd/system/service.d/meminfo.conf
fi
