// Package obsolete ends the transfer of content that no path needs any more. On a slow link, a large file that was deleted
// meanwhile would otherwise delay each later change.
//
// The syncer, the check and the keeper of content fetch through a Guard. Each names the trees that it works for, because
// a rollout or a hold may keep a tree at an earlier revision. A Guard is safe for concurrent use.
package obsolete
