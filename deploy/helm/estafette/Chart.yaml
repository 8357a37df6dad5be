apiVersion: v2
name: estafette
description: A clustered mail server for hosted domains
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.25.0-0"
