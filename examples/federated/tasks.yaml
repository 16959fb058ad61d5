# Federated learning: three sites train one model, and their data never leaves them. On this
# machine: npm start -- --example federated. If your only sites are oulu, munich and messina:
#
#   tendril apply -f examples/federated/tasks.yaml
#   tendril object set model examples/federated/model.json
#   tendril task submit train --follow                      # one round; repeat it
#   tendril object get model model.json
#
apiVersion: tendril/v1
kind: Task
metadata: { name: train }
spec:
  runtime: python
  scriptFile: ./train.py
  parallel: per-site
  env: { SITE: '${site.name}' }
  inputs: [{ object: model, path: model.json }]
  outputs: [{ path: update.json, object: 'updates/${site.name}' }]
---
apiVersion: tendril/v1
kind: Task
metadata: { name: average }
spec:
  runtime: python
  scriptFile: ./average.py
  after: [train]                  # when all sites have succeeded
  inputs:
    - { object: updates/oulu, path: updates/oulu.json }
    - { object: updates/munich, path: updates/munich.json }
    - { object: updates/messina, path: updates/messina.json }
  outputs: [{ path: model.json, object: model }]
