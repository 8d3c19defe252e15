# Written by `botnode setup`. This file has no secrets: commit it.
id: "s3uf7j6w646dd6qy"
hosts: ["admin@a"]
go: true
