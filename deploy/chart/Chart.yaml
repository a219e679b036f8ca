apiVersion: v2
name: weensydb
description: A durable key-value database for memcached clients, as a cache, a single node or a cluster
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
