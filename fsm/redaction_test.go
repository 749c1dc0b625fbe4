package fsm

import (
	"reflect"
	"testing"

	"roundtable/internal/redact/redacttest"
)

func TestEveryTextOfACommandIsClassified(t *testing.T) {
	for _, kind := range kinds {
		command, _ := kind.decode([]byte("{}"))
		redacttest.CheckFields(t, reflect.TypeOf(command))
	}
}
