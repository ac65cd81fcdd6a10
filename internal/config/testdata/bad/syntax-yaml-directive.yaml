%YAML 3.0
---
node: {}
