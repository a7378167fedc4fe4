#!/bin/sh
# As in Redis' image, arguments that begin with an option or a *.conf are for the server.
case $1 in
  -* | *.conf) set -- redis-server "$@" ;;
esac
exec "$@"
