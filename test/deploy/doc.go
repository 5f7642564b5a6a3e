// Package deploy runs the Dockerfile, the Compose file and the packaged systemd
// unit as a user would. Run it with make test-deploy, which isolates it from the
// host; see testenv/deploy/run.sh.
package deploy
