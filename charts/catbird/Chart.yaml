apiVersion: v2
name: catbird
description: A delivery service for end-to-end encrypted group chat (MLS)
type: application
version: 0.8.0
# Version of Catbird, and default tag of the image.
appVersion: "0.8.0"
# lifecycle.preStop.sleep requires 1.30.
kubeVersion: ">=1.30.0-0"
keywords: [mls, e2ee, messaging, actors]
annotations:
  artifacthub.io/license: Apache-2.0
