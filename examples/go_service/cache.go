// A cache of Vigil for Go, on top of vigil/c.h. Copy this file into your program.
package main

// #include <vigil/c.h>
import "C"

import (
	"errors"
	"log"
	"time"
	"unsafe"
)

// ErrNotFound is what a loader, and then Get, returns if the source has no such key.
var ErrNotFound = errors.New("not found")

// call gives a function of the C API a place for its error.
func call(function func(**C.vigil_error) C.int) error {
	var failure *C.vigil_error
	switch function(&failure) {
	case C.VIGIL_OK:
		return nil
	case C.VIGIL_NOT_FOUND:
		return ErrNotFound
	}
	defer C.vigil_error_destroy(failure)
	return errors.New(C.GoString(C.vigil_error_message(failure)))
}

// pointer lends bytes to one call. The library keeps no pointer that it is given.
func pointer(bytes []byte) *C.char {
	if len(bytes) == 0 {
		return nil
	}
	return (*C.char)(unsafe.Pointer(&bytes[0]))
}

// text returns a C string in Go's memory.
func text(value string) *C.char { return pointer(append([]byte(value), 0)) }

// take copies and frees a value that the library has returned.
func take(value *C.char, size C.size_t) []byte {
	defer C.vigil_free(value)
	return C.GoBytes(unsafe.Pointer(value), C.int(size))
}

// Node is this process' member of the group. Any goroutine may use it and its caches.
type Node struct{ node *C.vigil_node }

// Open takes the lines of vigil_open.
func Open(options string) (*Node, error) {
	var node *C.vigil_node
	err := call(func(e **C.vigil_error) C.int { return C.vigil_open(text(options), &node, e) })
	return &Node{node}, err
}

// Close delivers the last invalidations, and leaves the group. Go ends without C's exit(), so
// nothing else would do that.
func (n *Node) Close() error {
	return call(func(e **C.vigil_error) C.int { return C.vigil_close(n.node, e) })
}

// Cache is a read-through cache that the nodes of a group share.
type Cache struct{ cache *C.vigil_cache }

// Cache takes the lines of vigil_cache_open. Call it once for each cache; the result is never freed.
func (n *Node) Cache(name, options string) (*Cache, error) {
	var cache *C.vigil_cache
	err := call(func(e **C.vigil_error) C.int {
		return C.vigil_cache_open(n.node, text(name), text(options), &cache, e)
	})
	return &Cache{cache}, err
}

// Loader asks the source for a value, and names the tags of its entry.
type Loader func() (value []byte, tags []string, err error)

// Get returns the cached value. After a miss one caller runs its loader, and the others wait.
func (c *Cache) Get(key string, loader Loader) ([]byte, error) {
	var value *C.char
	var size C.size_t
	var load *C.vigil_load
	err := call(func(e **C.vigil_error) C.int {
		return C.vigil_cache_get(c.cache, text(key), C.size_t(len(key)), &value, &size, &load, e)
	})
	if load != nil {
		// If the loader panics, this hands the load to a caller that waits.
		defer C.vigil_load_destroy(load)
		return run(load, loader)
	}
	if err != nil {
		return nil, err
	}
	return take(value, size), nil
}

func run(load *C.vigil_load, loader Loader) ([]byte, error) {
	value, tags, failure := loader()
	if failure != nil && !errors.Is(failure, ErrNotFound) {
		var stale *C.char
		var size C.size_t
		if C.vigil_load_fail(load, text(failure.Error()), &stale, &size, nil) != C.VIGIL_OK {
			return nil, failure
		}
		return take(stale, size), nil
	}
	options := C.vigil_options_create()
	defer C.vigil_options_destroy(options)
	err := call(func(e **C.vigil_error) C.int {
		for _, tag := range tags {
			if code := C.vigil_options_set(options, text("tag"), text(tag), e); code != C.VIGIL_OK {
				return code
			}
		}
		if failure != nil {
			return C.vigil_load_not_found(load, options, e)
		}
		return C.vigil_load_finish(load, options, pointer(value), C.size_t(len(value)), e)
	})
	if err != nil { // The loader's answer is right all the same.
		log.Print("a loaded value is not cached: ", err)
	}
	return value, failure
}

// InvalidateTag discards the entries with this tag on all nodes.
func (c *Cache) InvalidateTag(tag string) error {
	return call(func(e **C.vigil_error) C.int { return C.vigil_cache_invalidate_tag(c.cache, text(tag), e) })
}

// Change runs change, which writes to the source and must end within limit, and invalidates the key.
// The group does that even if this process dies in between.
func (c *Cache) Change(key string, limit time.Duration, change func() error) error {
	guard := C.vigil_guard_create()
	defer C.vigil_guard_destroy(guard)
	err := call(func(e **C.vigil_error) C.int {
		if code := C.vigil_guard_add_key(guard, c.cache, text(key), C.size_t(len(key)), e); code != C.VIGIL_OK {
			return code
		}
		return C.vigil_guard_open(guard, C.uint32_t(limit.Milliseconds()), e)
	})
	if err != nil {
		return err
	}
	if err := change(); err != nil {
		return err // The guard stays in force, because the change may still take effect.
	}
	if err := call(func(e **C.vigil_error) C.int { return C.vigil_guard_finish(guard, e) }); err != nil {
		log.Print("the source has changed, but: ", err) // The group invalidates by itself.
	}
	return nil
}
