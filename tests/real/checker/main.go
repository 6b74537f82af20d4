// Checks a history of recorder.cpp, which it reads from its input, for linearizability with Porcupine.
//
// It prints counts as JSON: the operations by kind and verdict, the anomalies by their known limit, and the keys that
// are "unexplained" by those limits or "undecided" after a minute.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"

	"github.com/anishathalye/porcupine"
)

func main() {
	counts := map[string]int{}
	keys := map[string][]*record{}
	for input := json.NewDecoder(os.Stdin); ; {
		op := new(record)
		if err := input.Decode(op); err == io.EOF {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		keys[op.Key] = append(keys[op.Key], op)
		counts[op.Kind+" "+op.Verdict]++
	}
	for key, all := range keys {
		history := relevant(withRestores(withCorrectedUpdates(all)))
		switch explain(history) {
		case porcupine.Illegal:
			counts["unexplained"]++
			log.Printf("%s is not linearizable", key)
		case porcupine.Unknown:
			counts["undecided"]++
		case porcupine.Ok:
			for _, op := range history {
				if op.limit != "" {
					counts[op.limit]++
					log.Printf("%s: the write of %s needs the limit %s", key, op.Value, op.limit)
				}
			}
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(counts); err != nil {
		log.Fatal(err)
	}
}
