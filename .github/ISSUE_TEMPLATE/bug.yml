name: Bug report
description: botnode does something other than its manual says.
body:
  - type: markdown
    attributes:
      value: >-
        This report is public. Remove tokens, addresses and your users' messages from what you paste, and attach no
        backup. For a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: The commands that you ran, what they printed, and what you expected.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: The output of `botnode doctor`
      description: Run it in the bot's folder, or on a node's machine. If it reaches no node, paste its error.
      render: text
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The output of `botnode version`, your operating system, and the bot's library with its version.
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: What `botnode errors` and `botnode logs` show for that time
      render: text
