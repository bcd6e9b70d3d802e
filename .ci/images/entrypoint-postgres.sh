#!/bin/sh
# The part of the official image's contract that the tests use: POSTGRES_PASSWORD and POSTGRES_DB.
set -e
case "$1" in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  chown -R postgres:postgres "$PGDATA"
  chmod 700 "$PGDATA"
  exec chroot --userspec=postgres --skip-chdir / "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  [ -n "$POSTGRES_PASSWORD" ] || { echo "set POSTGRES_PASSWORD" >&2; exit 1; }
  initdb --no-sync --auth=trust >/dev/null
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  {
    echo "ALTER ROLE postgres PASSWORD '$POSTGRES_PASSWORD'"
    [ "${POSTGRES_DB:-postgres}" = postgres ] || echo "CREATE DATABASE \"$POSTGRES_DB\""
  } | postgres --single -c fsync=off postgres >/dev/null
  sync -f "$PGDATA"
fi
exec "$@"
