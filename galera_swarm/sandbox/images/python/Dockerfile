# The stock python image for machines that reach no registry: Debian's Python, which has the same version.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Debian stable fixes the version; the tag of the image names it.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates netbase python3 tzdata \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*

ENV LANG=C.UTF-8
CMD ["python3"]
