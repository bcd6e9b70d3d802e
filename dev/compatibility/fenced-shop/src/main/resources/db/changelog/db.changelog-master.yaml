databaseChangeLog:
  - include:
      file: dev/holdfast/lock/jdbc/R__holdfast_fence.sql
