// Judges the histories that exportHistories.ts writes with Porcupine, and compares the verdicts.
// Exits with 1 if a verdict differs or is missing, or if the histories do not have both verdicts.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Kind     string
	Input    int64
	Output   *int64
	Called   int64
	Returned *int64
	Outcome  string
}

type history struct {
	Name       string
	Verdict    string
	Operations []operation
}

// A counter: a command adds its input, and commands and queries return the sum.
var counter = porcupine.Model{
	Init: func() interface{} { return int64(0) },
	Step: func(state, input, output interface{}) (bool, interface{}) {
		sum := state.(int64) + input.(int64)
		seen := output.(*int64)
		return seen == nil || *seen == sum, sum
	},
}

// A command of unknown outcome never returns, so it may take effect after everything else.
func convert(operations []operation) (converted []porcupine.Operation) {
	for _, op := range operations {
		next := porcupine.Operation{Input: op.Input, Call: op.Called}
		if op.Outcome == "done" && op.Returned != nil {
			next.Output, next.Return = op.Output, *op.Returned
		} else if op.Outcome != "notDone" && op.Kind == "command" {
			next.Output, next.Return = (*int64)(nil), math.MaxInt64
		} else {
			continue
		}
		converted = append(converted, next)
	}
	return converted
}

func main() {
	verdicts := map[porcupine.CheckResult]string{
		porcupine.Ok: "linearizable", porcupine.Illegal: "violated", porcupine.Unknown: "timeout",
	}
	agreed := map[string]int{}
	others := 0
	for decoder := json.NewDecoder(os.Stdin); ; {
		var h history
		if err := decoder.Decode(&h); err == io.EOF {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		verdict := verdicts[porcupine.CheckOperationsTimeout(counter, convert(h.Operations), time.Minute)]
		if verdict == h.Verdict {
			agreed[verdict]++
		} else {
			others++
			fmt.Printf("%s: raftchart says %s, Porcupine says %s\n", h.Name, h.Verdict, verdict)
		}
	}
	fmt.Printf("Equal verdicts: %d linearizable, %d violated. Others: %d.\n",
		agreed["linearizable"], agreed["violated"], others)
	if others > 0 || len(agreed) < 2 {
		os.Exit(1)
	}
}
