extends: default
# These are Go templates, which `helm lint` renders and checks.
ignore: templates/
rules:
  braces: { max-spaces-inside: 1, max-spaces-inside-empty: 0 }
  document-start: disable
  line-length: { max: 160 }
