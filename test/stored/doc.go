// Package stored tests that what users stored with a released program still opens.
//
// Each archive in testdata was written by freeze.sh, with the program of the commit in its name, and never changes. If
// a test fails, today's program is wrong, not the archive. All keys in the archives are throw-away keys.
// An archive has:
//
//	m1, m2, m3        the homes of a cluster; m3 is a reader from entry version 6 on
//	relay             the home of a cluster without a producer, from entry version 8 on
//	attached          the home that attach created, from entry version 5 on
//	plain, encrypted  the cluster's backup repositories; backup.key opens the second
//	tokens            the cluster's tokens
//	settings.export   the output of home export, from entry version 10 on
//	reported          what the released program answered before it was stopped; the tests compare with this
//	release.json      the program's entry version, and the time of the freezing
package stored
