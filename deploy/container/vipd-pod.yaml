# vipd as a static pod that holds the VIP of a Kubernetes control plane. On each control plane host,
# run "install -d -m 0700 /var/lib/vipd", write /etc/vipd/vipd.yaml, and put this file in
# /etc/kubernetes/manifests/. See docs/recipes.md.
apiVersion: v1
kind: Pod
metadata:
  name: vipd
  namespace: kube-system
spec:
  hostNetwork: true # the VIPs and the gate are on the host's interfaces
  priorityClassName: system-node-critical
  terminationGracePeriodSeconds: 120 # time to hand over
  containers:
    - name: vipd
      image: localhost/vipd:VERSION # <- your image location
      securityContext:
        capabilities: # as in vipd.service: addresses, announcements, the gate, ports below 1024
          drop: [ALL]
          add: [NET_ADMIN, NET_RAW, BPF, NET_BIND_SERVICE]
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        seccompProfile: {type: Unconfined} # the default profiles of CRI-O and containerd before 1.7 block the gate
        seLinuxOptions: {type: spc_t} # SELinux denies container_t both bpf(2) and the host's files
      resources: # no CPU limit: a throttled daemon loses its lease
        requests: {cpu: 100m, memory: 64Mi}
      volumeMounts:
        - {name: etc, mountPath: /etc/vipd, readOnly: true}
        - {name: data, mountPath: /var/lib/vipd}
        - {name: run, mountPath: /run/vipd}
        - {name: machine-id, mountPath: /etc/machine-id, readOnly: true}
  volumes:
    - {name: etc, hostPath: {path: /etc/vipd, type: Directory}}
    - {name: data, hostPath: {path: /var/lib/vipd, type: Directory}}
    - {name: run, hostPath: {path: /run/vipd, type: DirectoryOrCreate}}
    - {name: machine-id, hostPath: {path: /etc/machine-id, type: File}} # to detect a cloned disk
