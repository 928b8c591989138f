module catbird/test/bench/fanout

go 1.26.0

require (
	catbird v0.0.0
	github.com/centrifugal/centrifuge v0.40.1
)

replace catbird => ../../..
