package main

import (
	"log"
	"net"
	"net/http"
	_ "net/http/pprof"
	"os"
	"path/filepath"
	"strconv"
)

// A benchmark's --profile adds this file to the fleet binary, which otherwise has no profiler.
func init() {
	dir := os.Getenv("BENCH_PPROF_SOCKETS")
	if dir == "" {
		return
	}
	listener, err := net.Listen("unix", filepath.Join(dir, strconv.Itoa(os.Getpid())))
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Print(http.Serve(listener, nil)) }()
}
