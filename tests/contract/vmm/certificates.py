# SPDX-License-Identifier: GPL-2.0-or-later
"""Credentials for tunnels, in folders tls-NAME: of two nodes, of another CA, with another role, and with none."""
import subprocess


def certificates(top):
    script = """
set -e
cd "$1"
for ca in good bad; do
    openssl ecparam -name prime256v1 -genkey -noout -out $ca.key
    openssl req -x509 -new -key $ca.key -subj "/CN=$ca" -days 30 -out $ca.pem
done
for n in n1:good n2:good bad:bad csvd:good none:good; do
    d=tls-${n%:*}; ca=${n#*:}; cn=${n%:*}; role=migration
    case $cn in bad) cn=n2 ;; csvd) cn=n2 role=csvd ;; none) cn=n2 role= ;; esac
    mkdir $d
    openssl ecparam -name prime256v1 -genkey -noout -out $d/migration.key
    openssl req -new -key $d/migration.key -subj "/CN=$cn${role:+/OU=$role}" |
        openssl x509 -req -CA $ca.pem -CAkey $ca.key -set_serial 2 -days 30 -out $d/migration.pem
    cp $ca.pem $d/ca.pem
    chmod 600 $d/*
done
"""
    subprocess.run(["sh", "-c", script, "sh", top], check=True, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
