# Another image with the Rust coreutils (uutils) of Debian's testing suite in place of GNU's.
ARG BASE=mariadb:11.8
FROM $BASE

# A server keeps its package lists. The diversions keep GNU's programs away if their package is upgraded.
# hadolint ignore=DL3008,DL3009
RUN grep -q ' forky ' /etc/apt/sources.list \
        || { sed -n '1s/ trixie / forky /p' /etc/apt/sources.list >/etc/apt/sources.list.d/forky.list && apt-get update; } \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends rust-coreutils/forky \
    && for path in $(dpkg -L coreutils); do \
        program=/usr/lib/cargo/bin/coreutils/${path##*/}; \
        case $path in /usr/*bin/*) [ -e "$program" ] || continue ;; *) continue ;; esac; \
        dpkg-divert --quiet --no-rename --divert "$path.gnu" "$path" && ln -sf "$program" "$path" || exit 1; \
    done \
    && case $(date --version) in *uutils*) ;; *) exit 1 ;; esac
