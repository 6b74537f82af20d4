package main

import (
	"time"

	"github.com/anishathalye/porcupine"
)

// The known limits (docs/write-safety.md, "Exceptions"). In both, the server has compared a condition before a commit,
// and has stored the conditional write in a later one. The client sees that only if it reads the key between the two
// commits, which it can't while its loop is busy or its process is paused.
const (
	// Conditional writes of two programs have succeeded on one version.
	oneVersion = "one_version"
	// A conditional write has succeeded, and has overwritten another program's put or remove.
	laterCommit = "later_commit"
)

// The answers of one commit come within the server's poll of 50 ms, those of the next at least 100 ms later.
const betweenCommits = int64(75 * time.Millisecond)

// possibleLimit names the limit whose preconditions an operation meets.
func possibleLimit(op *record, history []*record) string {
	if op.Kind != "swap" {
		return ""
	}
	limit := ""
	for _, other := range history {
		if other.Program == op.Program || other.Kind == "get" || other.Kind == "restore" ||
			other.Return < op.Decided || op.Return < other.Call {
			continue
		}
		if other.Kind == "swap" && other.Seen == op.Seen {
			return oneVersion
		}
		if other.Kind != "swap" && other.Return+betweenCommits < op.Return {
			limit = laterCommit
		}
	}
	return limit
}

// explain checks the history of one key. If it is linearizable only under known limits, the operations that need one
// keep it in their field, and none of them could do without.
func explain(history []*record) porcupine.CheckResult {
	if result := check(history); result != porcupine.Illegal {
		return result
	}
	for _, op := range history {
		op.limit = possibleLimit(op, history)
	}
	if result := check(history); result != porcupine.Ok {
		return result
	}
	// The limit with the weakest evidence is withdrawn first.
	for _, limit := range []string{laterCommit, oneVersion} {
		for _, op := range history {
			if op.limit != limit {
				continue
			}
			op.limit = ""
			if check(history) != porcupine.Ok {
				op.limit = limit
			}
		}
	}
	return porcupine.Ok
}
