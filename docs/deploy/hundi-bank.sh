#!/bin/sh
# Runs a command of the packaged gateway as the service's user, which cannot read files that root has written.
exec runuser -u hundi-gateway -- hundi-gateway --dir /var/lib/hundi-gateway "$@"
