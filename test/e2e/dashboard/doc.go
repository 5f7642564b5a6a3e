// Package dashboard tests the dashboard of the real binary in headless Chromium.
//
// BINLOGMQ_TEST_CHROMIUM names the browser, if it is not "chromium" on the PATH.
// BINLOGMQ_TEST_SCREENSHOTS names a directory that receives screenshots.
package dashboard
