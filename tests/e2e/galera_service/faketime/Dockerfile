# libfaketime, which tests copy out of this image to give a container a wrong clock.
ARG BASE=debian:bookworm-slim
FROM $BASE

# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends libfaketime \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
