// Package deepmind turns the lines that nodeos prints in deep-mind mode into encoded blocks.
package deepmind
