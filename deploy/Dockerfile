# The image for compose.yaml and kubernetes.yaml. Put two programs next to this file: your norikv-server, and the
# command norikv (dist/norikv-linux-x64 of the package for Node, which needs only glibc and libgcc).
# A program needs a glibc at least as new as that of the system where it was built, so this is the newest stable Debian.
# Both programs may come from Debian 12 or 13, but not from a system with a newer glibc.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends haproxy && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 1000 norikv && install -d -m 700 -o norikv -g norikv /var/lib/norikv
COPY norikv-server norikv norikv-start /usr/local/bin/
USER 1000:1000
# Without a shell in between, the script is the process that receives the stop signal.
ENTRYPOINT ["/usr/local/bin/norikv-start"]
