// Package periodic runs background work at an interval, and reports its progress to package pulse.
package periodic
