#!/bin/sh
# Creates or replaces the Secret `quorate` for kubernetes-servers.yaml and kubernetes-fixed-members.yaml.
#
# Run this in a folder with a certificate authority (ca.pem and ca.key) and a token file (tokens), which
# docs/guides/secure.md shows how to create. The arguments are the ids of all members, by default 1 2 3.
# Each certificate has its member's id, and the names by which clients reach the servers' pods.
set -eu
ids=${*:-1 2 3}

names=DNS:localhost,DNS:quorate,DNS:quorate-0.quorate-peers,DNS:quorate-1.quorate-peers,DNS:quorate-2.quorate-peers
for id in $ids; do
  openssl ecparam -name prime256v1 -genkey -noout -out node-$id.key
  openssl req -new -key node-$id.key -subj "/CN=node $id" -out node-$id.csr
  printf '%s\n' "subjectAltName=URI:quorate://default/$id,$names" \
    "extendedKeyUsage=serverAuth,clientAuth" > node-$id.ext
  openssl x509 -req -in node-$id.csr -CA ca.pem -CAkey ca.key -CAcreateserial -sha256 -days 365 \
    -extfile node-$id.ext -out node-$id.pem
done
kubectl create secret generic quorate --from-file=ca.pem --from-file=tokens \
  $(for id in $ids; do echo --from-file=node-$id.pem --from-file=node-$id.key; done) \
  --dry-run=client -o yaml | kubectl apply --server-side --force-conflicts -f -
