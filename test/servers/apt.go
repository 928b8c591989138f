package servers

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

// aptTimeout bounds each call of apt-get.
const aptTimeout = 10 * time.Minute

// InstallPackages installs Debian packages with apt-get and logs their names. Without apt-get or
// without root it returns missing, an error that tells the user what to install. It does nothing if
// packages is empty, and blocks for up to twenty minutes.
func InstallPackages(ctx context.Context, log io.Writer, packages []string, missing error) error {
	if len(packages) == 0 {
		return nil
	}
	if _, err := exec.LookPath("apt-get"); err != nil || os.Geteuid() != 0 {
		return missing
	}
	fmt.Fprintln(log, "installing", strings.Join(packages, " "))
	install := append([]string{"install", "--yes", "--no-install-recommends"}, packages...)
	for _, args := range [][]string{{"update"}, install} {
		if out, err := aptGet(ctx, args); err != nil {
			return fmt.Errorf("%w (apt-get %s: %v: %s)", missing, args[0], err, lastLine(out))
		}
	}
	return nil
}

func aptGet(ctx context.Context, args []string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, aptTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "apt-get", append([]string{"-qq"}, args...)...)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive")
	return cmd.CombinedOutput()
}

func lastLine(out []byte) string {
	text := strings.TrimSpace(string(out))
	return text[strings.LastIndexByte(text, '\n')+1:]
}
