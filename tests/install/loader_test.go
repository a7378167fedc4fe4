// Loaders in Go that do not return. go_test.py runs this file with examples/go_service/cache.go.
package main

import (
	"runtime"
	"testing"
)

func TestALoaderThatPanicsOrExitsBlocksNoKey(t *testing.T) {
	node, err := Open("peers")
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	cache, err := node.Cache("c", "timeout 1m\nabandon_load_after 1h")
	if err != nil {
		t.Fatal(err)
	}
	for key, leave := range map[string]func(){"panic": func() { panic("a bug") }, "exit": runtime.Goexit} {
		key, leave, loading := key, leave, make(chan bool)
		go func() {
			defer func() { recover() }() // as net/http does
			cache.Get(key, func() ([]byte, []string, error) {
				close(loading)
				leave()
				return nil, nil, nil
			})
		}()
		<-loading
		value, err := cache.Get(key, func() ([]byte, []string, error) { return []byte("next"), nil, nil })
		if string(value) != "next" || err != nil {
			t.Errorf("after a loader's %s: %q, %v", key, value, err)
		}
	}
}
