// Package pbfirehose has the types of sf.firehose.v2. ../generate.sh generates them.
package pbfirehose
