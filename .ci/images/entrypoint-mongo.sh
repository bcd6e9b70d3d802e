#!/bin/sh
# The part of the official image's contract that the tests use: MongoDB's programs run as the user mongodb.
set -e
case "$1" in mongo*) ;; *) exec "$@" ;; esac
chown -R mongodb /data/db /data/configdb
exec chroot --userspec=mongodb --skip-chdir / "$@"
