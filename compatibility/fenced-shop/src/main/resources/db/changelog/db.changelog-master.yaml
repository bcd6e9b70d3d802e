databaseChangeLog:
  - include:
      file: db/holdfast/R__holdfast_fence.sql
