package term

import (
	"os"

	"golang.org/x/sys/unix"
)

// HideInput keeps the terminal behind f from showing what is typed, until the returned function is called.
func HideInput(f any) (restore func()) {
	file, ok := f.(*os.File)
	if !ok {
		return func() {}
	}
	fd := int(file.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return func() {}
	}
	hidden := *before
	hidden.Lflag = hidden.Lflag&^unix.ECHO | unix.ECHONL
	_ = unix.IoctlSetTermios(fd, unix.TCSETS, &hidden) // it has just answered as a terminal
	return func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) }
}
