# Written by `botnode setup`. This file has no secrets: commit it.
id: "nu2imwlbovsoqgsn"
hosts: ["admin@a"]
go: true
