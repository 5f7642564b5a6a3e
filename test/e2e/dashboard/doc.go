// Package dashboard tests the dashboard in headless Chromium: with the real binary,
// and with a fake engine for the states that are slow to produce.
//
// BINLOGMQ_TEST_CHROMIUM names the browser, if it is not "chromium" on the PATH.
// BINLOGMQ_TEST_SCREENSHOTS names a directory that receives screenshots.
package dashboard
