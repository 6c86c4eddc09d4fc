# Converts the lists of commands and exit codes in `flotilla --help` to sections of a man page.
/^Commands:/ { print ".SH COMMANDS"; listing = 1; next }
/^Exit codes:/ { print ".SH EXIT STATUS"; listing = 1; next }
!/^ / { listing = 0 }
listing {
  gsub(/-/, "\\-")
  # A deeper indent continues the previous item.
  if (!/^     /) {
    print ".TP\n.B " $1
    $1 = ""
  }
  sub(/^ +/, "")
  print "\\&" $0
}
