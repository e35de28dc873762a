// Package openfile decides about files that a program keeps open for writing.
//
// Such a file is not replicated, because its writer may not have finished. WSO2's XML files are the exception:
// API Manager 2.6.0 never closes a user store that it has written, and a document shows by itself whether it is complete.
//
// Only IsCompleteSource asks the system. Any number of goroutines may use the package.
package openfile
