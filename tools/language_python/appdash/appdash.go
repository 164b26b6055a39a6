// Package appdash forwards to Pulumi's fork, which later Pulumi releases import. Not every module proxy has
// the original.
package appdash

import fork "github.com/pulumi/appdash"

type (
	Collector   = fork.Collector
	MemoryStore = fork.MemoryStore
)

var (
	NewLocalCollector  = fork.NewLocalCollector
	NewMemoryStore     = fork.NewMemoryStore
	NewRemoteCollector = fork.NewRemoteCollector
	NewServer          = fork.NewServer
)
