// The program works with files at random and reports the results. They must be the same everywhere.
package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// steps is the number of random calls.
const steps = 5000

var names = []string{"a", "b", "c", "d", "a/b", "a/c", "a/b/c", "b/a", "b/a/c", "c/d", "missing/a"}

var flags = []int{os.O_RDONLY, os.O_RDWR, os.O_RDWR | os.O_CREATE, os.O_RDWR | os.O_CREATE | os.O_EXCL,
	os.O_RDWR | os.O_CREATE | os.O_TRUNC, os.O_WRONLY | os.O_APPEND | os.O_CREATE, os.O_WRONLY | os.O_SYNC}

// work returns a line for each call on files below a folder.
func work(folder string, seed uint64) []string {
	random := rand.New(rand.NewPCG(seed, 0))
	path := func() string { return filepath.Join(folder, names[random.IntN(len(names))]) }
	var lines []string
	report := func(err error, values ...any) {
		lines = append(lines, strings.TrimSpace(fmt.Sprintln(append(values, kind(err))...)))
	}

	var open []*os.File
	for range steps {
		if len(open) == 0 || random.IntN(3) == 0 {
			path, other := path(), path()
			switch random.IntN(9) {
			case 0:
				report(os.Mkdir(path, 0o777), "mkdir")
			case 1:
				report(os.Remove(path), "remove")
			case 2:
				report(os.Rename(path, other), "rename")
			case 3:
				info, err := os.Stat(path)
				if err == nil && !info.IsDir() {
					report(err, "stat", info.Size())
				} else {
					report(err, "stat")
				}
			case 4:
				entries, err := os.ReadDir(path)
				report(err, "list", fmt.Sprint(entries))
			case 5:
				report(os.Truncate(path, int64(random.IntN(100))), "truncate")
			default:
				file, err := os.OpenFile(path, flags[random.IntN(len(flags))], 0o666)
				report(err, "open")
				if err != nil {
					break
				}
				// The position in a folder differs between file systems.
				if info, _ := file.Stat(); info.IsDir() {
					report(file.Close(), "close folder")
				} else {
					open = append(open, file)
				}
			}
			continue
		}

		at := random.IntN(len(open))
		file, data := open[at], make([]byte, random.IntN(40))
		lines = append(lines, fmt.Sprint("file ", at, strings.TrimPrefix(file.Name(), folder)))
		switch random.IntN(10) {
		case 0:
			report(file.Close(), "close")
			open = append(open[:at], open[at+1:]...)
		case 1, 2:
			length, err := file.Read(data)
			report(err, "read", length, data)
		case 3:
			length, err := file.ReadAt(data, int64(random.IntN(100)))
			report(err, "read at", length, data)
		case 4:
			position, err := file.Seek(int64(random.IntN(60)-20), random.IntN(3))
			report(err, "seek", position)
		case 5:
			report(file.Truncate(int64(random.IntN(100))), "resize")
		case 6:
			report(file.Sync(), "sync")
		case 7:
			length, err := file.WriteAt(fill(random, data), int64(random.IntN(100)))
			report(err, "write at", length)
		default:
			length, err := file.Write(fill(random, data))
			report(err, "write", length)
		}
	}
	return lines
}

func fill(random *rand.Rand, data []byte) []byte {
	for i := range data {
		data[i] = byte(random.Uint32())
	}
	return data
}

// kind returns what programs usually ask about an error. Numbers and texts of errors differ between
// systems.
func kind(err error) string {
	switch {
	case err == nil:
		return ""
	case err == io.EOF:
		return "end"
	case errors.Is(err, fs.ErrExist):
		return "exists"
	case errors.Is(err, fs.ErrNotExist):
		return "missing"
	}
	return "error"
}
