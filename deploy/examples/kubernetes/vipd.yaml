# /etc/vipd/vipd.yaml for the three hosts of a Kubernetes control plane; see docs/recipes.md.
# It is the same on all hosts.
vip:
  interface: eth0
  addresses: [10.11.12.10] # kubeadm's --control-plane-endpoint
checks:
  # /readyz fails while the API server starts or shuts down, and /livez does not. It needs no credentials.
  - name: apiserver
    http: {url: "https://127.0.0.1:6443/readyz", tls: {insecure: true}}
    timeout: 3s
    fall: 2
