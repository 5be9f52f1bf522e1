// Command order generates a patched Go scheduler that runs goroutines in random order. Its argument
// is the output directory, DIR. Build the node program with -overlay=DIR/overlay.json
// -tags=goroutine_order.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// begin is the scheduler function that adds a goroutine to the run queue.
const begin = "func runqput(pp *p, gp *g, next bool) {\n"

// swap exchanges the goroutine with a random one in the queue. The order depends only on
// modelfuzzOrder.
const swap = `	if modelfuzzOrder != 0 {
		next = false
		modelfuzzOrder = modelfuzzOrder*6364136223846793005 + 1442695040888963407
		waiting := pp.runqtail - pp.runqhead
		if k := uint32(modelfuzzOrder>>33) % (waiting + 1); k < waiting {
			slot := &pp.runq[(pp.runqhead+k)%uint32(len(pp.runq))]
			other := slot.ptr()
			slot.set(gp)
			gp = other
		}
	}
`

func run(directory string) error {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return err
	}

	original := filepath.Join(strings.TrimSpace(string(root)), "src/runtime/proc.go")
	source, err := os.ReadFile(original)
	if err != nil {
		return err
	}
	if strings.Count(string(source), begin) != 1 {
		return fmt.Errorf("%s: this version of Go is not supported: expected Go 1.27", original)
	}

	changed := filepath.Join(directory, "proc.go")
	text := strings.Replace(string(source), begin, begin+swap, 1) + "\nvar modelfuzzOrder uint64\n"
	if err := os.WriteFile(changed, []byte(text), 0o666); err != nil {
		return err
	}

	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {original: changed}})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(directory, "overlay.json"), overlay, 0o666)
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "expected a directory as the only argument")
		os.Exit(2)
	}

	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
