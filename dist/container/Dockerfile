# The program, root certificates and /tmp. `make image` builds it. Without arguments it makes or joins a cluster,
# as the GATESYNC_ variables say (`gatesync up -h`).
FROM scratch
COPY gatesync /gatesync
# image-root.sh prepares this directory.
COPY image-root/ /
ENV SSL_CERT_DIR=/etc/ssl/certs
ENV PATH=/
VOLUME /var/lib/gatesync
EXPOSE 7946 7947
ENTRYPOINT ["/gatesync"]
CMD ["up"]
