package main

import (
	"slices"
	"sort"
)

// A conditional write that is about to overwrite another program's value sends a correction. If that misses the commit
// of the first write, both are visible, so they count as two writes.

// withCorrectedUpdates splits an update if the value of its previous round has been seen. That is right only for a
// correction: the previous round was stored over the value that the last one has seen, and the last one over the
// previous. If nobody has seen it, the two writes look like one swap.
func withCorrectedUpdates(history []*record) []*record {
	seen := map[string]bool{}
	for _, op := range history {
		// The function of a failed update can have seen the value of another one with which it was combined.
		if op.Verdict == "ok" {
			seen[op.Seen] = true
		}
	}
	var split []*record
	for _, op := range history {
		if op.Previous == "" || !seen[op.Previous] {
			split = append(split, op)
			continue
		}
		first, correction := *op, *op
		first.Value, first.Verdict, first.Decided, first.Return = op.Previous, "ok", op.Call, op.Decided
		correction.Seen, correction.Call = op.Previous, op.Decided
		split = append(split, &first, &correction)
	}
	return split
}

// withRestores adds a write with an unknown outcome for each put that may have restored a value. Its user is not told
// which one, but only another program's write that overlaps with the put can have stored it.
func withRestores(history []*record) []*record {
	sort.SliceStable(history, func(i, j int) bool { return history[i].Return < history[j].Return })
	all := slices.Clone(history)
	for _, op := range history {
		if !op.MayRestore {
			continue
		}
		restore := &record{Program: op.Program, Kind: "restore", Verdict: "unknown", Call: op.Call, Return: op.Return}
		for _, other := range all {
			overlaps := other.Call < op.Return && op.Call < other.Return
			if !overlaps || other.Program == op.Program || other.Verdict == "failed" {
				continue
			}
			if other.Value != "" {
				restore.candidates = append(restore.candidates, other.Value)
			}
			restore.candidates = append(restore.candidates, other.candidates...)
		}
		all = append(all, restore)
	}
	return all
}
