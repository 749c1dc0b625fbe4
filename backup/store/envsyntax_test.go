package store

import (
	"errors"
	"strings"
	"testing"
)

func TestEnvSyntax(t *testing.T) {
	t.Setenv("HOME", "/home/bp")
	for text, want := range map[string]string{
		"AWS_A=id # the backup user":               "AWS_A=id",
		"AWS_A=\"id\"\t# it's ours":                "AWS_A=id",
		"AWS_A=a#b\nAWS_B=#c\nAWS_C= # none":       "AWS_A=a#b|AWS_B=#c|AWS_C=",
		`AWS_A='a $b \ "c" # d'`:                   `AWS_A=a $b \ "c" # d`,
		`AWS_A="a \"b\" \$c \\ \d$"`:               `AWS_A=a "b" $c \ \d$`,
		`AWS_A=a\ b'c'\''d'"e"\#`:                  "AWS_A=a bc'de#",
		"AWS_A=ab\\\r\ncd\r\n":                     "AWS_A=abcd",
		"  export\tAWS_A=1 \\\n AWS_B=2":           "AWS_A=1|AWS_B=2",
		"AWS_A=1; export AWS_A;AWS_B=2;":           "AWS_A=1|AWS_B=2",
		"#!/bin/sh\nset -a\ndeclare -x AWS_A=1":    "AWS_A=1",
		"AWS_A=eu\nAWS_B=$AWS_A-\"${AWS_A}1\"":     "AWS_A=eu|AWS_B=eu-eu1",
		"AWS_A=~/x\nAWS_B=$HOME/x\nAWS_C=~8Q":      "AWS_A=/home/bp/x|AWS_B=/home/bp/x|AWS_C=~8Q",
		"AZURE_A=Name=n;Key=k==\nAZURE_B=v=1&s=2+": "AZURE_A=Name=n;Key=k==|AZURE_B=v=1&s=2+",
	} {
		if env, _, err := parseEnv([]byte(text)); err != nil || strings.Join(env, "|") != want {
			t.Errorf("%q: %q, %v", text, env, err)
		}
	}
	for text, want := range map[string]error{
		"AWS_A=$(id)": errExpansion, "AWS_A=\"`id`\"": errExpansion, "AWS_A=${AWS_B:-x}": errExpansion, "AWS_A=a$1": errExpansion,
		"AWS_A=se$cret_part": errUnset, "AWS_A=a b": errUnquotedSpace, "AWS_A='a\nAWS_B=b'": errOpenQuote,
		". other.env": errNoAssignment, "AWS_NOT_SET": errNoAssignment, "PATH=/x": errEnvName,
	} {
		if _, line, err := parseEnv([]byte("# first\n" + text)); !errors.Is(err, want) || line != 2 {
			t.Errorf("%q: line %d, %v", text, line, err)
		}
	}
}
