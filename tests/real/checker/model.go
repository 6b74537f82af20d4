package main

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"
)

// A record is one line of recorder.cpp. An empty value stands for a missing key.
type record struct {
	Program, Kind, Key, Seen, Value, Previous, Verdict string
	Call, Decided, Return                              int64
	MayRestore                                         bool

	// Of the kind "restore": the values of which it may have written one.
	candidates []string
	// The known limit under which this operation may break the rules, if any.
	limit string
}

// One key is a register. The state is its value.
var register = porcupine.NondeterministicModel{
	Init: func() []any { return []any{""} },
	Step: func(state, input, _ any) []any {
		op := input.(*record)
		if op.Kind == "get" {
			if state == op.Seen {
				return []any{state}
			}
			return nil
		}
		var next []any
		if op.Kind == "restore" {
			for _, value := range op.candidates {
				next = append(next, value)
			}
			return append(next, state)
		}
		// No client can keep the server from storing a swap over a newer value, but it must not report that as a success.
		if op.Kind != "swap" || state == op.Seen || op.Verdict == "unknown" || op.limit != "" {
			next = append(next, op.Value)
		}
		if op.Verdict == "unknown" {
			next = append(next, state)
		}
		return next
	},
	Equal: func(a, b any) bool { return a == b },
}

// relevant leaves out what says nothing about the key. A failed write is among that: if its value is read nevertheless,
// no order explains the read.
func relevant(history []*record) []*record {
	seen := map[string]bool{}
	for _, op := range history {
		seen[op.Seen] = true
	}
	var kept []*record
	for _, op := range history {
		// An unknown write that nobody has seen can always be ordered last, and would only make the search longer.
		isSeen := seen[op.Value] || op.Kind == "restore"
		if op.Verdict == "ok" || op.Verdict == "unknown" && op.Kind != "get" && isSeen {
			kept = append(kept, op)
		}
	}
	return kept
}

func check(history []*record) porcupine.CheckResult {
	operations := make([]porcupine.Operation, len(history))
	for i, op := range history {
		operations[i] = porcupine.Operation{Input: op, Call: op.Call, Return: op.Return}
		if op.Verdict == "unknown" {
			operations[i].Return = math.MaxInt64 // it can take effect at any later time
		}
	}
	return porcupine.CheckOperationsTimeout(register.ToModel(), operations, time.Minute)
}
