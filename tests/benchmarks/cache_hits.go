// The Go side of cache_hits.py. It is built with examples/go_service/cache.go.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"time"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// microseconds returns the mean time of a call in half a second.
func microseconds(get func() []byte, want []byte) float64 {
	begun, calls := time.Now(), 0
	for ; time.Since(begun) < 500*time.Millisecond; calls += 100 {
		for i := 0; i < 100; i++ {
			if !bytes.Equal(get(), want) {
				log.Fatal("a wrong value")
			}
		}
	}
	return float64(time.Since(begun).Microseconds()) / float64(calls)
}

// Takes the node's options and Redis' address. Prints both times for each round.
func main() {
	node, err := Open(os.Args[1])
	check(err)
	cache, err := node.Cache("c", "")
	check(err)
	redis, err := net.Dial("tcp", os.Args[2])
	check(err)
	replies, want := bufio.NewReader(redis), bytes.Repeat([]byte("v"), 100)
	hit := func() []byte {
		value, err := cache.Get("key", func() ([]byte, []string, error) { return want, nil, nil })
		check(err)
		return value
	}
	// No client library does less than this.
	request, reply := []byte("*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n"), make([]byte, len("$100\r\n")+len(want)+2)
	get := func() []byte {
		_, err := redis.Write(request)
		check(err)
		_, err = io.ReadFull(replies, reply)
		check(err)
		return reply[len("$100\r\n") : len(reply)-2]
	}
	for round := 0; round < 4; round++ {
		fmt.Println(microseconds(hit, want), microseconds(get, want))
	}
	check(node.Close())
}
