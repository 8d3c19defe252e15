package botnode

// Version is the version of the library, and of the stock binary. `botnode version` adds the commit.
const Version = "0.6.0"
