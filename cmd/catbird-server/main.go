// Command catbird-server runs a node of Catbird, the delivery service for end-to-end encrypted
// group chat. Configure it with flags or environment variables. The exit code is 0 after a graceful
// shutdown, 1 after a failure, and 2 if a setting or flag is invalid.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"catbird/internal/printable"
	"catbird/server/config"
	"catbird/server/telemetry"
)

const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
)

type cli struct {
	Serve     serveCmd         `cmd:"" default:"withargs" help:"Run a node. This is the default command."`
	Dev       devCmd           `cmd:"" help:"Run a development server: development tokens, actors, temporary data, and CORS for localhost."`
	Migrate   migrateCmd       `cmd:"" help:"Migrate the database, and exit."`
	Backup    backupCmd        `cmd:"" help:"Write a backup of the embedded database and its files to a new file. The node can keep running."`
	Restore   restoreCmd       `cmd:"" help:"Create the embedded database and its files from a backup."`
	Transfer  transferCmd      `cmd:"" help:"Copy the embedded database to an empty PostgreSQL database and its files to S3_BUCKET, and verify the copy. Run it again to resume."`
	Export    exportFilesCmd   `cmd:"" name:"export-files" help:"Copy the files that the database lists to a directory, and verify them. Run it again to resume."`
	Import    importFilesCmd   `cmd:"" name:"import-files" help:"Copy the files that S3_BUCKET or DATA_DIR lacks from a directory or a backup, and verify them. Run it again to resume."`
	Reapply   reapplyCmd       `cmd:"" help:"List or repeat the bans and erasures that a restored database lacks."`
	Setup     setupCmd         `cmd:"" help:"Run the checks and questions of deploy/install.sh."`
	Supervise superviseCmd     `cmd:"" help:"Run a node with nightly backups, checks and alerts. The image does this by default."`
	Job       jobCmd           `cmd:"" help:"In the container: run the nightly backup or check now."`
	Print     versionCmd       `cmd:"" name:"version" help:"Print the version."`
	Version   kong.VersionFlag `name:"version" help:"Print the version."`
}

// streams holds a command's standard output and standard error.
type streams struct{ out, err io.Writer }

func main() { os.Exit(run(os.Args[1:], streams{os.Stdout, os.Stderr}, os.Exit)) }

// run runs the command in args and returns the exit code. It calls exit after --help and on a
// second signal.
func run(args []string, s streams, exit func(int)) int {
	invalid := config.CleanEnvironment()
	// The parser reads the variables of all commands, and an invalid one must lead to an alert.
	if len(args) == 1 && args[0] == "supervise" {
		ctx, stop := signalContext(exit)
		defer stop()
		return exitCode(s, superviseCmd{}.Run(ctx, s))
	}
	if invalid != nil {
		return fail(s, exitUsage, invalid)
	}
	var c cli
	parser, err := kong.New(&c,
		kong.Name("catbird-server"),
		kong.Description("Delivery service for end-to-end encrypted group chat (MLS). Each flag can also be set with the environment variable at the end of its description."),
		kong.Vars{"version": telemetry.Version()},
		kong.ValueFormatter(config.Help), config.DecimalNumbers(),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, FlagsLast: true}),
		kong.Writers(s.out, s.err), kong.Exit(exit),
	)
	if err != nil {
		return fail(s, exitFailure, err)
	}
	command, err := parser.Parse(args)
	if err == nil && useInstalledSettings(s, command) {
		if err = config.CleanEnvironment(); err == nil {
			command, err = parser.Parse(args)
		}
	}
	if err != nil {
		return fail(s, exitUsage, config.HideArgument(err))
	}
	ctx, stop := signalContext(exit)
	defer stop()
	command.BindTo(ctx, (*context.Context)(nil))
	command.Bind(s)
	return exitCode(s, command.Run())
}

// exitCode prints the error of a command, and returns its exit code.
func exitCode(s streams, err error) int {
	if err != nil {
		var usage *usageError
		if errors.As(err, &usage) {
			return fail(s, exitUsage, err)
		}
		return fail(s, exitFailure, err)
	}
	return exitOK
}

// usageError reports an invalid setting or flag.
type usageError struct{ error }

// Unwrap returns the cause.
func (e *usageError) Unwrap() error { return e.error }

func fail(s streams, code int, err error) int {
	fmt.Fprintln(printable.NewWriter(s.err), telemetry.Priority(s.err, slog.LevelError)+"catbird-server: error:", strings.ReplaceAll(err.Error(), "\n", "; "))
	return code
}

// signalContext returns a context that is canceled by the first SIGTERM or interrupt. A second signal
// exits the process immediately. Call stop to stop handling signals.
func signalContext(exit func(int)) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for n := 1; ; n++ {
			select {
			case <-done:
				return
			case sig := <-signals:
				if n > 1 {
					exit(exitFailure)
					return
				}
				cancel(fmt.Errorf("received %v", sig))
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(done)
		<-ended
		cancel(nil)
	}
}

type versionCmd struct{}

// Run prints the version.
func (versionCmd) Run(s streams) error {
	_, err := fmt.Fprintln(s.out, telemetry.Version())
	return err
}
