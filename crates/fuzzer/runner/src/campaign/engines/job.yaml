apiVersion: batch/v1
kind: Job
metadata:
  name: modelfuzz-@name@-@campaign@
spec:
  completionMode: Indexed
  completions: @count@
  parallelism: @count@
  # A lost pod does not stop the others. The report lists it.
  backoffLimitPerIndex: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: @name@
          # The image needs the libraries of modelfuzz's own binary, and any servers that do not
          # run from an image of their own.
          image: debian:stable
          command: @command@
          env:
            - name: INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['batch.kubernetes.io/job-completion-index']
          resources:
            requests:
              cpu: "1"
              memory: 4Gi
          volumeMounts:
            - name: shared
              mountPath: @mount@
      volumes:
        - name: shared
          persistentVolumeClaim:
            claimName: @claim@
