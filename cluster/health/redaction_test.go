package health

import (
	"reflect"
	"testing"

	"roundtable/internal/redact/redacttest"
)

func TestEveryTextOfAReportIsClassified(t *testing.T) {
	redacttest.CheckFields(t, reflect.TypeFor[Report]())
}
