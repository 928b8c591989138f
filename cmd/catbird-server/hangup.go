package main

import (
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// ignoreHangups logs each SIGHUP, which would otherwise end the process without a drain. Call stop to end the logging.
func ignoreHangups(log *slog.Logger) (stop func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	var logging sync.WaitGroup
	logging.Go(func() {
		for range hangups {
			log.With("component", "app").Warn("SIGHUP is ignored: restart the node to apply new settings, or send SIGTERM to stop it")
		}
	})
	return func() {
		signal.Ignore(syscall.SIGHUP) // the process is about to exit, and a late SIGHUP must not change its exit code
		signal.Stop(hangups)
		close(hangups)
		logging.Wait()
	}
}
