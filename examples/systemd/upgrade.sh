#!/bin/sh
# Replaces all of /opt/raftsim with artifacts/raftsim of the current directory, and restarts the server. Run it as root, for one
# server at a time, as docs/guides/UPGRADING.md shows.
set -e
cp -rT artifacts/raftsim /opt/raftsim.new
# If the new file cannot run on this machine, the old server keeps running.
/opt/raftsim.new/raftsim --version
systemctl stop raftsim
rm -r /opt/raftsim
mv /opt/raftsim.new /opt/raftsim
systemctl start raftsim
