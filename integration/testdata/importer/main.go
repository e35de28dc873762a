// Command importer does each job of docs/reference/packages.md with the packages that the page names.
// It was written against release 1.5.0, and has to compile and run unchanged with each later version.
// So add to it only with a new release, and change nothing.
//
//	importer EMPTY_DIRECTORY
package main

import (
	"context"
	"log"
	"net"
	"os"
	"path/filepath"
	"time"
)

func main() {
	log.SetFlags(log.Lshortfile)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	dir := os.Args[1]

	stopped := runCluster(ctx, dir)
	useBackup(ctx, stopped, dir)
	runCommands(ctx, stopped)
	useLayers(ctx, filepath.Join(dir, "layers"))
}

// check ends the program after an error.
func check(err error) {
	if err != nil {
		_ = log.Output(2, err.Error()) // it names the line of the caller
		os.Exit(1)
	}
}

// must returns the result of a call, and ends the program after an error.
func must[T any](result T, err error) T {
	if err != nil {
		_ = log.Output(2, err.Error()) // it names the line of the caller
		os.Exit(1)
	}
	return result
}

// background runs a function until stop is called.
func background(ctx context.Context, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	return func() {
		cancel()
		check(<-ended)
	}
}

func freeAddress() string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	check(listener.Close())
	return listener.Addr().String()
}
