package config

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

const (
	settingsPage = "../../docs/settings.md"
	// generatedMarker precedes the tables, which end the page.
	generatedMarker = "<!-- The rest of this page is generated: go test ./server/config -run TestSettingsPage -update -->\n"
)

var update = flag.Bool("update", false, "write the tables of docs/settings.md in TestSettingsPage")

// settingsTables returns one Markdown table for each group of settings.
func settingsTables(t *testing.T) string {
	t.Helper()
	k, err := kong.New(new(Config))
	if err != nil {
		t.Fatal(err)
	}
	escape := strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`)
	var b strings.Builder
	group := ""
	for _, f := range k.Model.Flags {
		if f.Name == "help" {
			continue
		}
		if f.Group.Title != group {
			group = f.Group.Title
			fmt.Fprintf(&b, "\n### %s\n\n| setting | default | meaning |\n| --- | --- | --- |\n", group)
		}
		value := ""
		if f.Default != "" {
			value = "`" + f.Default + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", f.Tag.Envs[0], value, escape.Replace(f.Help))
	}
	return b.String()
}

func TestSettingsPage(t *testing.T) {
	page, err := os.ReadFile(settingsPage)
	if err != nil {
		t.Fatal(err)
	}
	intro, got, found := strings.Cut(string(page), generatedMarker)
	if !found {
		t.Fatalf("%s lacks the line %s", settingsPage, generatedMarker)
	}
	want := settingsTables(t)
	if *update {
		if err := os.WriteFile(settingsPage, []byte(intro+generatedMarker+want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Error("docs/settings.md is out of date; run: go test ./server/config -run TestSettingsPage -update")
	}
}
