package verdict

import "github.com/prometheus/client_golang/prometheus"

var problemsDesc = prometheus.NewDesc("cluster_problems",
	"1 for each problem of a node that catbirdctl status shows. Every node reports those of all nodes.", []string{"kind", "peer"}, nil)

// collector exports the problems in the reports that the Monitor has last read.
type collector struct{ m *Monitor }

// Describe implements prometheus.Collector.
func (collector) Describe(ch chan<- *prometheus.Desc) { ch <- problemsDesc }

// Collect implements prometheus.Collector. Other nodes have a series only while they have a problem, so that the
// number of series does not grow with the square of the nodes.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	values := map[[2]string]float64{}
	for _, kind := range problemKinds {
		values[[2]string{kind, c.m.cfg.Members.View().Self().Name}] = 0
	}
	for _, f := range Diagnose(c.m.latest()) {
		if f.IsProblem() {
			values[[2]string{f.Kind, f.Node}] = 1
		}
	}
	for labels, value := range values {
		ch <- prometheus.MustNewConstMetric(problemsDesc, prometheus.GaugeValue, value, labels[:]...)
	}
}
