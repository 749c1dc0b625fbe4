package term

import (
	"os"

	"golang.org/x/sys/unix"
)

// HideInput keeps the terminal behind f from showing what is typed, until the returned function is called.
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
	_ = unix.IoctlSetTermios(fd, unix.TCSETS, &changed) // it has just answered as a terminal
	return func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) }
}
