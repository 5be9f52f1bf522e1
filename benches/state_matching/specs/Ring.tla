---- MODULE Ring ----
EXTENDS EWD998
ClusterNodes == <<0, 1, 2>>
====
