# Image of one Flotilla node. deploy/image builds it from the repository's distribution:
#   deploy/image --base eclipse-temurin:25-jre
# BASE must provide bash, useradd, and a JDK or JRE 21 or later in JAVA_HOME. Java images based on Debian or Ubuntu do.
ARG BASE=eclipse-temurin:25-jre
FROM ${BASE}

# A dedicated user with a fixed UID, because volumes outlive images.
RUN groupadd --system --gid 10001 flotilla \
  && useradd --system --uid 10001 --gid flotilla --home-dir /var/lib/flotilla --shell /usr/sbin/nologin flotilla \
  && install -d -o flotilla -g flotilla -m 0700 /var/lib/flotilla \
  && install -d -o flotilla -g flotilla -m 0750 /etc/flotilla

COPY current /opt/flotilla
COPY entrypoint healthcheck /opt/flotilla/container/

# Startup caches work only with the exact JDK that created them. Create them here if the distribution has none.
RUN [ -d /opt/flotilla/aot ] || /opt/flotilla/bin/flotilla train || echo 'The nodes will start without startup caches.'

ENV PATH=/opt/flotilla/bin:$PATH
# `docker exec NODE flotilla status` connects to the node in the same container.
ENV FLOTILLA_ENDPOINTS=127.0.0.1:36379 FLOTILLA_TOKEN_FILE=/tmp/flotilla.token
USER flotilla
WORKDIR /var/lib/flotilla
VOLUME /var/lib/flotilla
# Client, Raft, peer, admin, and HTTP (metrics and health) ports.
EXPOSE 6379 16379 26379 36379 46379
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/opt/flotilla/container/healthcheck"]
ENTRYPOINT ["/opt/flotilla/container/entrypoint"]
CMD ["node"]
