package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"catbird/server/upkeep"
)

type setCmd struct {
	Settings []string `arg:"" name:"setting" sep:"none" help:"NAME=value, or NAME= to remove a setting."`
}

// Run replaces this process with the installer's own copy of itself.
func (c *setCmd) Run(t *tool) error {
	if upkeep.InContainer() {
		return errors.New("a container's settings are its environment: change that, and create the container again")
	}
	if !t.target.isLocal() {
		return errors.New("run this command on the server's machine, without --node or CATBIRD_NODE")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	script := filepath.Join(filepath.Dir(self), "../lib/catbird/deploy/install.sh")
	if _, err := os.Stat(script); err != nil {
		return fmt.Errorf("this catbirdctl is not from make install or deploy/install.sh, so edit the settings yourself: %w", err)
	}
	return syscall.Exec("/bin/sh", append([]string{"sh", script, "--only-settings"}, c.Settings...), os.Environ())
}
