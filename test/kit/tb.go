package kit

// TB is the part of testing.TB that this package needs. *rapid.T implements it too.
type TB interface {
	Helper()
	Logf(format string, args ...any)
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}
