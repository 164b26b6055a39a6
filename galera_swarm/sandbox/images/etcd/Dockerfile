# The stock etcd image for machines that reach no registry, in the upstream image's layout. The sandbox first
# builds the three programs from the release's go.mod into the build context.
FROM scratch

COPY server /usr/local/bin/etcd
COPY etcdctl etcdutl /usr/local/bin/

WORKDIR /var/etcd
WORKDIR /var/lib/etcd
WORKDIR /

ENV PATH=/usr/local/bin
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]
