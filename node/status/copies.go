package status

import (
	"fmt"

	"github.com/botnode/botnode/admin/api"
)

// CopyProblem is what a node reports after it has tried to copy a backup to the storage at target. After a
// success it has no message, which clears the problem.
func CopyProblem(node, target string, err error) api.Problem {
	message := ""
	if err != nil {
		message = fmt.Sprintf("%s can't copy its newest backup or files to %s: %v", node, target, err)
	}
	return api.Problem{
		Code: "backup_not_copied", Message: message,
		Hint: "check that node's --backup-s3, its credentials and their permissions; " +
			"the upload is retried within a minute",
	}
}
