apiVersion: v2
name: estafette
description: A clustered mail server for hosted domains
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.25.0-0"
