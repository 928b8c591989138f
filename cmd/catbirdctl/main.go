// Command catbirdctl is the command line for operators. It shows and controls running nodes
// through their admin API, checks the stored data, and runs smoke tests and load tests through
// the client port.
//
// The exit code is 0 for success, 1 if a check or test failed, 2 for an error, and 3 if no
// node responded.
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
	"time"

	"github.com/alecthomas/kong"
	kongcompletion "github.com/jotaen/kong-completion"

	"catbird/internal/ctxwait"
	"catbird/router/admin"
	"catbird/server/config"
	"catbird/server/telemetry"
)

const (
	exitOK          = 0
	exitCheckFailed = 1 // a check or test failed
	exitFailure     = 2
	exitUnreachable = 3
	exitUnderWay    = 4 // a rollout has not ended
)

// The defaults of --timeout.
const (
	requestTimeout = time.Minute
	checkTimeout   = 10 * time.Minute // a check reads every row
)

type cli struct {
	Status  statusCmd  `cmd:"" help:"Check what users need, from DNS and the certificate to disk space, backups and every node of the cluster, and say what to do. The exit code is 1 if there is a problem."`
	Set     setCmd     `cmd:"" help:"Change settings of the server on this machine, and restart it. If it does not start, the change is undone."`
	Nodes   nodesCmd   `cmd:"" help:"List the nodes of the cluster with their state, health, actors, subscriptions and partitions."`
	Ring    ringCmd    `cmd:"" help:"Show how conversations are distributed, and whether all nodes agree."`
	Owner   ownerCmd   `cmd:"" help:"Show which node should own a conversation, and which one does."`
	Watch   watchCmd   `cmd:"" help:"Show the cluster and refresh it every second. If the output is not a terminal, print one line per second."`
	Convo   convoCmd   `cmd:"" help:"Show the members, epochs and message counts of a conversation."`
	Account accountCmd `cmd:"" help:"Show the devices, connections, notifications, quotas and ban of an account, and where delivery stands in a conversation."`
	Actors  actorsCmd  `cmd:"" help:"List the actors of a node."`
	Flags   flagsCmd   `cmd:"" help:"Show or change the flags of a node."`
	Drain   drainCmd   `cmd:"" help:"Make a node leave the cluster without stopping it, or undo that with --undo. It needs --force if no other node is ready, or the others lack room for its subscriptions."`
	Forget  forgetCmd  `cmd:"" help:"Stop reporting a node that has died and will not return."`
	Check   checkCmd   `cmd:"" help:"Check the stored data for duplicate or missing epochs, gaps in the sequence, and conversations that do not match their log. The exit code is 1 if there are any."`
	Files   filesCmd   `cmd:"" help:"Show whether the bucket or directory for files belongs to this database, take it over, or sweep it."`
	API     apiCmd     `cmd:"" name:"api" help:"Send a request to the admin API, for example: api GET /cluster."`
	Secret  secretCmd  `cmd:"" help:"Print a new value for CLUSTER_SECRET."`
	Token   tokenCmd   `cmd:"" help:"For development: print an access token for an account, which is valid for an hour. The server needs DEV_TOKENS=true."`
	Smoke   smokeCmd   `cmd:"" help:"Test a deployment through its client port: health, and every endpoint of the API. The exit code is 1 if a step fails."`
	Load    loadCmd    `cmd:"" help:"Put load on a cluster, measure latencies, and verify that every acknowledged change is stored. The exit code is 1 if one is missing."`
	Tail    tailCmd    `cmd:"" help:"Print the events of an account as they happen."`
	Export  exportCmd  `cmd:"" help:"Print what is stored about an account, one JSON object per line."`
	Erase   eraseCmd   `cmd:"" help:"Erase an account: it leaves all conversations, and its messages, files, devices and sessions are deleted."`

	Rollout rolloutCmd `cmd:"" help:"Turn actors on in steps, and show how they compare with the direct path."`

	Top      topCmd      `cmd:"" help:"Show the busiest conversations and accounts of the cluster, live, with their rates, latencies, owners and queues."`
	Settings settingsCmd `cmd:"" help:"Show the settings that apply on each node now, without secrets."`
	Jobs     jobsCmd     `cmd:"" help:"List the background jobs of each node, with their last run and its result."`
	LogLevel logLevelCmd `cmd:"" name:"log-level" help:"Show the log level of each node, or change it for a while."`
	Debug    debugCmd    `cmd:"" help:"Write an archive for a bug report, with each node's state, settings, metrics and profiles, and without secrets."`

	Reports reportsCmd `cmd:"" help:"List, show and close the messages that members have reported."`
	Ban     banCmd     `cmd:"" help:"Ban an account on all nodes, and close its connections."`
	Unban   unbanCmd   `cmd:"" help:"End the ban of an account."`
	Bans    bansCmd    `cmd:"" help:"List the banned accounts."`

	Allow    allowCmd    `cmd:"" help:"Let accounts use a private service, on all nodes."`
	Disallow disallowCmd `cmd:"" help:"Remove accounts from a private service on all nodes, and close their connections."`
	Allowed  allowedCmd  `cmd:"" help:"Show whether the service is public or private, and list the allowed accounts."`

	Decisions decisionsCmd `cmd:"" help:"After a restore: list the bans and erasures that another database has recorded, and repeat or discard them."`

	BackupKey backupKeyCmd `cmd:"" name:"backup-key" help:"Create the key for encrypted copies of the backups, and print its BACKUP_PUBLIC_KEY."`

	Completion kongcompletion.Completion `cmd:"" help:"Print how to enable tab completion in a shell."`

	JSON    bool             `name:"json" help:"Print JSON instead of tables."`
	Node    []string         `name:"node" env:"CATBIRD_NODE" default:"https://127.0.0.1:8081" placeholder:"URL" help:"URL of the admin API of a node, on its internal port. With several, separated by commas, the first node that responds is used. If it is not set, the address and the secret come from /etc/catbird/catbird.env, if you may read that."`
	Cluster config.Secret    `name:"secret" env:"CLUSTER_SECRET" help:"The CLUSTER_SECRET of the cluster. If empty, the secret that a node on this machine has created in DATA_DIR."`
	Timeout time.Duration    `name:"timeout" placeholder:"DURATION" help:"How long to wait for a response. The default is 1m, 10m for check, drain --wait, erase and files, 2m for smoke, and 30s for an operation of load."`
	Version kong.VersionFlag `name:"version" help:"Print the version."`
}

// streams are the outputs of the tool, and the terminal.
type streams struct {
	out, err io.Writer
	tty      string // the file from which keys are read
}

// tool holds the global flags for the commands.
type tool struct {
	streams
	json    bool
	target  target
	timeout time.Duration // 0 selects the command's default
	// connect returns a client of the first node that responds. timeout bounds each
	// request.
	connect func(ctx context.Context, timeout time.Duration) (*admin.Client, error)
}

func main() {
	os.Exit(run(os.Args[1:], streams{out: os.Stdout, err: os.Stderr, tty: "/dev/tty"}, os.Exit))
}

// run runs the command in args and returns the exit code. It calls exit after --help.
func run(args []string, s streams, exit func(int)) int {
	_ = config.CleanEnvironment() // status reports an invalid setting, and must be able to send its alert
	var c cli
	parser, err := kong.New(&c,
		kong.Name("catbirdctl"),
		kong.Description("The command line for operators of Catbird. The exit code is 0 for success, 1 if a check or test failed, 2 for an error, and 3 if no node responded."),
		kong.Vars{"version": telemetry.Version()},
		kong.ValueFormatter(config.Help), config.DecimalNumbers(),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, FlagsLast: true}),
		kong.Writers(s.out, s.err), kong.Exit(exit),
	)
	if err != nil {
		return fail(s.err, err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal terminates the process immediately
	t := &tool{streams: s}
	t.connect = func(ctx context.Context, timeout time.Duration) (*admin.Client, error) {
		return t.target.connect(ctx, timeout)
	}
	kongcompletion.Register(parser, kongcompletion.WithPredictor("node", completeNode(ctx, parser, &c, t)))
	command, err := parser.Parse(args)
	if err != nil {
		return fail(s.err, config.HideArgument(err))
	}
	t.json, t.timeout, t.target = c.JSON, c.Timeout, findTarget(&c, command)
	command.BindTo(ctx, (*context.Context)(nil))
	command.Bind(t, parser)
	err = command.Run()
	if errors.Is(err, errCheckFailed) {
		return exitCheckFailed
	}
	if errors.Is(err, errUnderWay) {
		return exitUnderWay
	}
	if _, unreachable := errors.AsType[*admin.UnreachableError](err); unreachable {
		err = t.target.explain(err)
	}
	if err != nil {
		return fail(s.err, err)
	}
	return exitOK
}

// timeoutOr returns the value of --timeout, or fallback if it is not set.
func (t *tool) timeoutOr(fallback time.Duration) time.Duration {
	if t.timeout > 0 {
		return t.timeout
	}
	return fallback
}

func fail(w io.Writer, err error) int {
	fmt.Fprintln(w, telemetry.Priority(w, slog.LevelError)+"catbirdctl: error:", sanitize(strings.ReplaceAll(err.Error(), "\n", "; ")))
	var unreachable *admin.UnreachableError
	if errors.As(err, &unreachable) {
		return exitUnreachable
	}
	return exitFailure
}

// write prints v as JSON or as its table.
func write[T any](t *tool, v T, table func(io.Writer, T) error) error {
	if t.json {
		return writeJSON(t.out, v)
	}
	return table(t.out, v)
}

// writeCheck is like write, but returns errCheckFailed unless the check has passed.
func writeCheck[T any](t *tool, v T, table func(io.Writer, T) error, passed bool) error {
	err := write(t, v, table)
	if err == nil && !passed {
		return errCheckFailed
	}
	return err
}

// query calls the admin API of a node and prints the result.
func query[T any](ctx context.Context, t *tool, call func(*admin.Client) (T, error), table func(io.Writer, T) error) error {
	node, err := t.connect(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	v, err := call(node)
	if err != nil {
		return err
	}
	return write(t, v, table)
}

const pollPause = 250 * time.Millisecond

// poll calls unmet until that returns "" or an error. After timeout, it returns the last result.
func poll(ctx context.Context, timeout, pause time.Duration, unmet func() (string, error)) (string, error) {
	for deadline := time.Now().Add(timeout); ; {
		what, err := unmet()
		if what == "" || err != nil || time.Now().After(deadline) {
			return what, err
		}
		if !ctxwait.Sleep(ctx, pause) {
			return what, context.Cause(ctx)
		}
	}
}
