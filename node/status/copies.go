package status

import (
	"fmt"

	"github.com/botnode/botnode/admin"
)

// CopyProblem is what a node reports after it has tried to copy a backup to the storage at target. After a
// success it has no message, which clears the problem.
func CopyProblem(node, target string, err error) admin.Problem {
	message := ""
	if err != nil {
		message = fmt.Sprintf("%s can't copy its newest backup to %s: %v", node, target, err)
	}
	return admin.Problem{
		Code: "backup_not_copied", Message: message,
		Hint: "check that node's --backup-s3, its credentials and their rights; it tries again within a minute",
	}
}
