package kit

import "fmt"

// recorder is a TB that keeps the last log line and failure, and does not end the test.
type recorder struct {
	log, failure string
	failed       bool
}

func (*recorder) Helper() {}

func (r *recorder) Logf(format string, args ...any) { r.log = fmt.Sprintf(format, args...) }

func (r *recorder) Fatal(args ...any) { r.Fatalf("%s", fmt.Sprint(args...)) }

func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	r.failed = true
}
