package growth

import (
	"testing"

	"catbird/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
