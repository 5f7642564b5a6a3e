# How the current binary differs from the last release, by part of TestBehavior.
# Each difference also needs its upgrade step in CHANGELOG.md. A part has a list of entries:
#
#   at         a list of places, as the test prints them; each must occur
#   was, now   the two values; optional
#   accepted   what users gain
#
# In at, was and now, * stands for any text.

messages:

tail:

filters:

repair:

auto-repair:

commands:

files:
  - at: ["init * --snapshot *: file.destinations.0.sinks.0.mirror"]
    now: "false"
    accepted: The file says that its sink is a change log, so it promises no copy.
  - at: ["init *: file.destinations.0.sinks.0.codec"]
    was: '*canal-json*'
    now: '*maxwell*'
    accepted: New pipelines publish typed values and ENUM labels, as tail prints them.
