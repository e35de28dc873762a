// Package apim is a model of how WSO2 API Manager 2.1.0 and 2.6.0 treat their files, and of what they log about that.
// Its Micro Integrator (micro.go) follows the source code of 4.6, and no recording.
//
// It shares no code with the package that reads the log. A test of that package, TestRecordedSteps, runs the steps that were
// recorded on both versions. The model reads no clock: its user calls Advance. One goroutine at a time may use it.
package apim
