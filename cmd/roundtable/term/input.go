package term

import (
	"os"
	"os/signal"
	"sync"

	"golang.org/x/sys/unix"
)

// HideInput turns off echo on f's terminal until the returned function is called.
func HideInput(f any) (restore func()) {
	return changeMode(f, func(t *unix.Termios) { t.Lflag = t.Lflag&^unix.ECHO | unix.ECHONL })
}

// changeMode changes the settings of the terminal behind f, if there is one, until the returned function is called.
func changeMode(f any, change func(*unix.Termios)) (restore func()) {
	file, ok := f.(*os.File)
	if !ok {
		return func() {}
	}
	fd := int(file.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return func() {}
	}
	changed := *before
	change(&changed)
	_ = unix.IoctlSetTermios(fd, unix.TCSETS, &changed) // TCGETS just succeeded, so fd is a terminal
	return restoreOnSignal(func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) })
}

// restoreOnSignal returns a function that calls restore. If a signal such as Ctrl-C comes first, restore is called
// before the signal takes effect.
func restoreOnSignal(restore func()) func() {
	signals := make(chan os.Signal, 1)
	done := make(chan struct{})
	signal.Notify(signals, unix.SIGINT, unix.SIGTERM, unix.SIGQUIT)
	go func() {
		defer close(done)
		caught := <-signals
		signal.Stop(signals)
		restore()
		if number, ok := caught.(unix.Signal); ok {
			_ = unix.Kill(os.Getpid(), number)
		}
	}()
	return sync.OnceFunc(func() {
		signal.Stop(signals)
		close(signals)
		<-done
	})
}
