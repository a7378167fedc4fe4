// A web service whose replicas share a cache of prices. A directory of files stands for its database.
//
//	export CGO_CFLAGS=$(pkg-config --cflags vigil-c) CGO_LDFLAGS=$(pkg-config --libs vigil-c)
//	go run main.go cache.go -http 127.0.0.1:8080 -database /tmp
//
//	curl -X PUT -d 990 localhost:8080/prices/tea    changes a price
//	curl localhost:8080/prices/tea                  reads it through the cache
//	curl -X POST localhost:8080/imported            says that a job has replaced the files
//
// The cache is private unless VIGIL_OPTIONS has the lines of a group (docs/c.md).
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

var itemName = regexp.MustCompile(`^[a-z0-9-]{1,64}$`)

type shop struct {
	database string
	prices   *Cache
}

func (s shop) file(item string) string { return filepath.Join(s.database, item+".price") }

func (s shop) price(item string) ([]byte, error) {
	return s.prices.Get(item, func() ([]byte, []string, error) {
		price, err := os.ReadFile(s.file(item))
		if errors.Is(err, fs.ErrNotExist) {
			err = ErrNotFound
		}
		return price, []string{"catalogue"}, err
	})
}

func (s shop) setPrice(item string, body io.Reader) error {
	price, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return s.prices.Change(item, time.Minute, func() error {
		// The rename is the commit: no loader sees half of a price.
		draft, err := os.CreateTemp(s.database, "draft")
		if err != nil {
			return err
		}
		defer draft.Close()
		if _, err := draft.Write(price); err != nil {
			return err
		}
		return os.Rename(draft.Name(), s.file(item))
	})
}

func (s shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var answer []byte
	err := ErrNotFound
	item := strings.TrimPrefix(r.URL.Path, "/prices/")
	switch {
	case r.Method == http.MethodPost && r.URL.Path == "/imported":
		err = s.prices.InvalidateTag("catalogue")
	case r.Method == http.MethodGet && itemName.MatchString(item):
		answer, err = s.price(item)
	case r.Method == http.MethodPut && itemName.MatchString(item):
		err = s.setPrice(item, http.MaxBytesReader(w, r.Body, 100))
	}
	switch {
	case errors.Is(err, ErrNotFound):
		http.NotFound(w, r)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Write(answer)
	}
}

// serve returns after SIGTERM or Ctrl-C, once the last request has ended.
func serve(node *Node, address, database string) error {
	prices, err := node.Cache("prices", "ttl 10m\nnot_found_ttl 1m\nstale_if_error 1h")
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	stopped, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	server := http.Server{Handler: shop{database, prices}}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	fmt.Println("listening on", listener.Addr())
	select {
	case err := <-failed:
		return err
	case <-stopped.Done():
		return server.Shutdown(context.Background())
	}
}

func main() {
	address := flag.String("http", "127.0.0.1:8080", "the address of the service")
	database := flag.String("database", ".", "the directory of the prices")
	flag.Parse()
	options, isSet := os.LookupEnv("VIGIL_OPTIONS")
	if !isSet {
		options = "peers"
	}
	node, err := Open(options)
	if err != nil {
		log.Fatal(err)
	}
	served := serve(node, *address, *database)
	if closed := node.Close(); served != nil || closed != nil {
		log.Fatal(served, closed)
	}
}
