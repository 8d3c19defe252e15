# Connects to port 7101 of each argument, and prints "open", "refused" or "silent" before that address.
for address; do
	if said=$(LC_ALL=C timeout 4 bash -c 'exec 3<>"/dev/tcp/$1/7101"' bash "$address" 2>&1); then
		echo "open $address"
	elif [ "${said#*refused}" != "$said" ]; then
		echo "refused $address"
	else
		echo "silent $address"
	fi &
done
wait
