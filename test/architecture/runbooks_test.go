package architecture

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	imageProgram = regexp.MustCompile(`\./cmd/([\w-]+)`)
	quotedText   = regexp.MustCompile(`"[^"]*"|'[^']*'`)
	// programCall matches the first word of each command in a line, and of one that runs in a container.
	programCall = regexp.MustCompile(`(?:^|[|;{&] *| -- |docker exec \S+ )([a-z][\w-]*) `)
	// shellLine distinguishes a command from SQL, a Prometheus query and a log line.
	shellLine = regexp.MustCompile(`^[a-z][^=]*( --?[a-z]| \| | ["']?[$/])|^(catbird\S*|curl|wget|nc|psql|redis-cli|dig|ping) `)
	// documentedCommand matches the rows of commands in admin.md. Prose names them without their program.
	documentedCommand = regexp.MustCompile("(?m)^\\| `([a-z-]+)")
)

// An operator has the programs of the image, and outside it those that run the nodes and filter their logs.
func TestRunbooksUseOnlyWhatTheImageHas(t *testing.T) {
	dockerfile := readFile(t, "Dockerfile")
	if last := dockerfile[strings.LastIndex(dockerfile, "\nFROM "):]; !strings.HasPrefix(last, "\nFROM scratch\n") {
		t.Fatal("the image has a base, whose programs this test does not know")
	}
	available := []string{"kubectl", "docker", "systemctl", "journalctl", "logs", "grep"}
	for _, m := range append(imageProgram.FindAllStringSubmatch(dockerfile, -1), documentedCommand.FindAllStringSubmatch(readFile(t, "docs/admin.md"), -1)...) {
		available = append(available, m[1])
	}
	text, calls := readFile(t, runbooksFile), 0
	for _, code := range append(inlineCodePattern.FindAllStringSubmatch(text, -1), codeLines(text)...) {
		line := strings.TrimSpace(code[1])
		if !shellLine.MatchString(line) {
			continue
		}
		for _, m := range programCall.FindAllStringSubmatch(quotedText.ReplaceAllString(line, "X")+" ", -1) {
			if calls++; !slices.Contains(available, m[1]) {
				t.Errorf("%s needs %s, which the image does not have: %s", runbooksFile, m[1], line)
			}
		}
	}
	if calls < 30 {
		t.Errorf("found only %d commands", calls)
	}
}
