#!/bin/sh
# Adds /tmp and the root certificates of the build machine to the build context $1.
set -eu
for bundle in "${SSL_CERT_FILE:-}" /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem; do
	if [ -s "$bundle" ]; then
		install -D -m 644 "$bundle" "$1/image-root/etc/ssl/certs/ca-certificates.crt"
		install -d -m 1777 "$1/image-root/tmp"
		exit
	fi
done
echo "no root certificates found: install ca-certificates, or set SSL_CERT_FILE" >&2
exit 1
