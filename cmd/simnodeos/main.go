package main

import (
	"os"

	"roundtable/drill/standin"
)

func main() { os.Exit(standin.Main(os.Args[1:])) }
