// Package reader tests members with the role reader on clusters of real processes.
package reader
