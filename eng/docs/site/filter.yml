# DocFX also leaves out all members that are hidden from IntelliSense.
apiRules:
  - exclude:
      uidRegex: \.Internal($|\.)
