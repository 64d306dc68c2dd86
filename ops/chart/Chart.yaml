apiVersion: v2
name: quorate
description: A distributed transactional SQL database that speaks PostgreSQL's protocol
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.27.0-0"
