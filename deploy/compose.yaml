# Put the programs that the Dockerfile names into this folder, and run `docker compose up --detach --wait` there.
# Programs on the host dial norikv://127.0.0.1:7447. Other services dial norikv://norikv:7447, and can wait with
# `depends_on: {norikv: {condition: service_healthy}}`.
#
# The volume belongs to the project, which is named after this folder. Before the first start, choose a name of your own
# with COMPOSE_PROJECT_NAME in the file .env, or all projects in folders of that name share one volume. Do not change it
# later: the server would get a new, empty volume.
#
# Run `docker compose stop` before a reboot, and `docker compose start` after it. Docker's own unit has systemd's default
# of 90 s for a stop, whatever this file says, so a shutdown of the host can count as a crash.
services:
  norikv:
    build: .
    environment:  # in a value, write $ as $$
      NORIKV_LISTEN: 0.0.0.0:7447
      NORIKV_SHARDS: "4"
    ports:
      - 127.0.0.1:7447:7447  # without TLS, everybody who reaches this address can read and write
    volumes:
      - data:/var/lib/norikv
    restart: unless-stopped
    stop_grace_period: 1240s  # 20 s, 10 s for each of up to 32 shards, and 15 minutes for shards that are being opened
    healthcheck:  # the port is open only while all shards are
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/7447"]
      interval: 2s
      start_period: 3600s

volumes:
  data:
