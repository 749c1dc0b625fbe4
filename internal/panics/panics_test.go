package panics

import (
	"context"
	"strings"
	"testing"
)

func explode(ctx context.Context) {
	defer Recover(ctx)
	panic("boom")
}

func TestTheHandlerGetsValueAndStack(t *testing.T) {
	var value any
	var stack []byte
	ctx := WithHandler(t.Context(), func(v any, s []byte) { value, stack = v, s })
	func() { defer Recover(ctx) }()
	if stack != nil {
		t.Fatal("the handler was called without a panic")
	}
	explode(context.WithoutCancel(ctx))
	if value != "boom" || !strings.Contains(string(stack), "panics.explode") {
		t.Errorf("got %v at %s", value, stack)
	}
}

func TestWithoutAHandlerThePanicGoesOn(t *testing.T) {
	defer func() {
		if value := recover(); value != "boom" {
			t.Errorf("recovered %v", value)
		}
	}()
	explode(t.Context())
}
