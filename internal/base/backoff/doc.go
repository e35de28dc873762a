// Package backoff computes the delays between retries, which double up to a limit. It is pure.
package backoff
