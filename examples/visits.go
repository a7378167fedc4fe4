// Counts its own runs in the directory "visits": a node inside a Go program, through the C API.
//
//	CGO_CFLAGS=$(pkg-config --cflags vigil-c) CGO_LDFLAGS=$(pkg-config --libs vigil-c) go run visits.go
package main

// #include <stdlib.h>
// #include <vigil/c.h>
import "C"

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"unsafe"
)

// call gives a function of the C API a place for its error.
func call(function func(**C.vigil_error) C.int) error {
	var failure *C.vigil_error
	if code := function(&failure); code == C.VIGIL_OK || code == C.VIGIL_NOT_FOUND {
		return nil
	}
	defer C.vigil_error_destroy(failure)
	return errors.New(C.GoString(C.vigil_error_message(failure)))
}

// dial returns a connection that speaks Redis' protocol, as the Dialer of go-redis does.
func dial(node *C.vigil_node) (net.Conn, error) {
	var socket C.int
	if err := call(func(e **C.vigil_error) C.int { return C.vigil_connect(node, &socket, e) }); err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(socket), "vigil")
	defer file.Close()
	return net.FileConn(file)
}

func visit(node *C.vigil_node) error {
	redis, err := dial(node)
	if err != nil {
		return err
	}
	defer redis.Close()
	fmt.Fprint(redis, "INCR visits\r\n")
	var visits int
	if _, err := fmt.Fscanf(bufio.NewReader(redis), ":%d", &visits); err != nil {
		return err
	}
	fmt.Println("visit", visits)
	return nil
}

func main() {
	options := C.CString("data_dir visits")
	defer C.free(unsafe.Pointer(options))
	var node *C.vigil_node
	if err := call(func(e **C.vigil_error) C.int { return C.vigil_open(options, &node, e) }); err != nil {
		log.Fatal(err)
	}
	visited := visit(node)
	// Go ends without C's exit(), so nothing else would sync the last writes.
	closed := call(func(e **C.vigil_error) C.int { return C.vigil_close(node, e) })
	if visited != nil || closed != nil {
		log.Fatal(visited, closed)
	}
}
