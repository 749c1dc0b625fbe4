// Package antelope has the types of sf.antelope.type.v1. ../generate.sh generates them.
package antelope
