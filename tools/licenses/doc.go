// Licenses writes the licenses and notices of Go and of the modules in the binary to one file,
// which the archives, the packages and the image include. Run it from the root of the checkout:
//
//	go run ./tools/licenses FILE
//
// It covers every released platform, and fails if a module has no license. It imports only
// the standard library, and reads only the module cache and GOROOT.
package main
