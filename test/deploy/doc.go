// Package deploy runs the Dockerfile, the Compose file and the packaged systemd
// unit as a user would. Run it with make test-deploy, which isolates it from the
// host; see testenv/deploy/run.sh.
//
// They have run on Docker 20.10 with Compose 2.39, and under systemd 252. The stand-in images
// have the users, paths and variables of the official ones. They run Go 1.27, MySQL 9.7,
// Kafka 4.4.0 (the Compose file names 4.1.0) and Pulsar 4.0.8.
//
// The tests run the commands in the header of docker-compose.yml, and check both brokers after a
// reload and restarts. They also install, upgrade and remove the deb.
package deploy
