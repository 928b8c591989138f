package server_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"

	"catbird/server"
	"catbird/server/config"
)

// A program can run a node in its own process. The settings have the names of the environment variables of
// catbird-server. Without DATABASE_URL, the node uses the embedded database.
func Example() {
	dir, err := os.MkdirTemp("", "catbird")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // a real program keeps its data
	cfg, err := config.FromVars(map[string]string{
		"SERVICE_DID": "did:web:chat.example.org", "DATA_DIR": dir, "ENABLE_ACTOR_SYSTEM": "true",
		"SERVER_HOST": "127.0.0.1", "SERVER_PORT": "0", "INTERNAL_PORT": "0", "DRAIN_DELAY": "0s",
	})
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	node, err := server.New(ctx, server.Options{Config: cfg, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		panic(err)
	}
	go func() {
		<-node.Ready()
		fmt.Println(node.State()) // clients can now connect to node.Addr()
		stop()
	}()
	// Run serves until ctx is canceled, and then shuts down gracefully.
	if err := node.Run(ctx); err != nil {
		panic(err)
	}
	fmt.Println(node.State())
	// Output:
	// ready
	// gone
}
