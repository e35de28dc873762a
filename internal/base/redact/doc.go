// Package redact removes secrets from messages.
package redact
