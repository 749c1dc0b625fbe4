// Package power cuts the power of real clusters at random moments of their work, so that their hosts lose the page
// cache. Each member must return by itself, no slot may be signed twice, and all that was reported as done must be there.
package power
