# Mounts the volume of a stopped server, for "raftchart recover" and "raftchart skip".
# docs/2-guides/operations/deployment.md has the steps. Delete this pod before the server starts again.
apiVersion: v1
kind: Pod
metadata:
  name: raftchart-maintenance
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: raftchart
      # Use the image of kubernetes.yaml.
      image: raftchart:0.9.0
      command: [sleep, infinity]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /data }
  volumes:
    - name: data
      # The volume of the server to work on.
      persistentVolumeClaim: { claimName: data-raftchart-0 }
