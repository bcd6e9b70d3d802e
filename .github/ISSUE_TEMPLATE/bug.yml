name: Bug report
description: Report behaviour that differs from the documentation.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        **Do not paste passwords or keys.** Check every URI, configuration file, command line and log before you submit.


        The `holdfast` command is `./holdfast` in a clone of this repository.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: Say what you did, what you expected and what happened instead. Include the code that takes the lock.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: Paste the output of `holdfast --version`. If your application uses another version of the library, name that too.
    validations:
      required: true
  - type: textarea
    id: guarantees
    attributes:
      label: Guarantees
      description: >
        Put your application's URI in the environment variable `HOLDFAST_URI`, and paste the output of `holdfast guarantees -`.
        If the command fails, paste its error. Leave this field empty if the bug involves no server.
      render: text
  - type: textarea
    id: environment
    attributes:
      label: Environment
      description: Name the JDK, the operating system, the lock servers with their version and topology, and any framework.
  - type: textarea
    id: logs
    attributes:
      label: Logs and stack traces
      description: The `holdfast` command prints both with `--stacktrace`.
      render: text
