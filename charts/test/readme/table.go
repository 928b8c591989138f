package readme

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	yaml "sigs.k8s.io/yaml/goyaml.v3"
)

// Markers of the table in the README.
const (
	begin = "<!-- values: made by `make chart` -->\n"
	end   = "<!-- end of values -->\n"
)

// Value is a value that a user can set.
type Value struct {
	Path, Default, Comment string
}

// Values returns the values of a values.yaml, in order. A mapping is one value if nothing
// inside it has a comment. A value without a comment is an error, unless its name is a field of
// the Kubernetes API.
func Values(text []byte) ([]Value, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	if len(doc.Content) != 1 || doc.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("values are not a mapping")
	}
	return walk("", doc.Content[0])
}

func walk(prefix string, m *yaml.Node) ([]Value, error) {
	var out []Value
	var errs []error
	for i := 0; i < len(m.Content); i += 2 {
		key, value := m.Content[i], m.Content[i+1]
		at := prefix + key.Value
		if value.Kind == yaml.MappingNode && hasComments(value) {
			inner, err := walk(at+".", value)
			out, errs = append(out, inner...), append(errs, err)
			continue
		}
		comment := joinComment(key.HeadComment)
		if comment == "" && !slices.Contains(kubernetesFields, key.Value) {
			errs = append(errs, fmt.Errorf("%s has no comment", at))
		}
		text, err := inline(value)
		errs = append(errs, err)
		out = append(out, Value{at, text, comment})
	}
	return out, errors.Join(errs...)
}

// kubernetesFields are values that mean the same as in the Kubernetes API, so they need no comment.
var kubernetesFields = strings.Fields(`
	labels annotations podLabels podAnnotations resources
	pullPolicy podManagementPolicy minReadySeconds revisionHistoryLimit
	startup periodSeconds timeoutSeconds failureThreshold
	maxUnavailable unhealthyPodEvictionPolicy
	nodePort trafficDistribution externalTrafficPolicy ipFamilyPolicy
	className tls hostnames
	backoffLimit schedule timeZone
	interval scrapeTimeout relabelings metricRelabelings
	topologySpreadConstraints nodeSelector tolerations priorityClassName runtimeClassName schedulerName
	dnsPolicy dnsConfig hostAliases initContainers`)

// hasComments reports whether anything inside has its own comment.
func hasComments(m *yaml.Node) bool {
	for i := 0; i < len(m.Content); i += 2 {
		if m.Content[i].HeadComment != "" || (m.Content[i+1].Kind == yaml.MappingNode && hasComments(m.Content[i+1])) {
			return true
		}
	}
	return false
}

// joinComment joins the lines of a comment. Lines before an empty line belong to the file, not to
// the value.
func joinComment(comment string) string {
	blocks := strings.Split(comment, "\n\n")
	var words []string
	for line := range strings.Lines(blocks[len(blocks)-1]) {
		words = append(words, strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line), "#")))
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

// inline formats a value on one line.
func inline(n *yaml.Node) (string, error) {
	plain := *n
	setFlowStyle(&plain)
	text, err := yaml.Marshal(&plain)
	return strings.Join(strings.Fields(string(text)), " "), err
}

func setFlowStyle(n *yaml.Node) {
	n.HeadComment, n.LineComment, n.FootComment = "", "", ""
	if n.Kind == yaml.MappingNode || n.Kind == yaml.SequenceNode {
		n.Style = yaml.FlowStyle
	}
	children := make([]*yaml.Node, len(n.Content))
	for i, child := range n.Content {
		copied := *child
		setFlowStyle(&copied)
		children[i] = &copied
	}
	n.Content = children
}

// maxDefault is the length of the longest default that the table contains.
const maxDefault = 40

// Table returns the values as a table in Markdown, followed by a list of those without a comment.
func Table(values []Value) string {
	var b strings.Builder
	var fields []string
	b.WriteString("| value | default | |\n| --- | --- | --- |\n")
	for _, v := range values {
		if v.Comment == "" {
			fields = append(fields, "`"+v.Path+"`")
			continue
		}
		text := "`" + cell(v.Default) + "`"
		if len(v.Default) > maxDefault {
			text = "[values.yaml](values.yaml)"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", v.Path, text, cell(v.Comment))
	}
	fmt.Fprintf(&b, "\nThese are fields of the Kubernetes API: %s.\n", strings.Join(fields, ", "))
	return b.String()
}

func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// Insert returns readme with the table between its markers.
func Insert(readme, table string) (string, error) {
	before, rest, ok := strings.Cut(readme, begin)
	_, after, ended := strings.Cut(rest, end)
	if !ok || !ended {
		return "", fmt.Errorf("the README has no lines %q and %q", strings.TrimSpace(begin), strings.TrimSpace(end))
	}
	return before + begin + table + end + after, nil
}
