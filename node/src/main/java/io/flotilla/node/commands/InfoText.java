package io.flotilla.node.commands;

import java.util.Locale;

/** Formats INFO fields and numbers. */
final class InfoText {
  private InfoText() {}

  static void field(StringBuilder out, String name, Object value) {
    out.append(name).append(':');
    // A value such as a file name must not start a new line, which clients would parse as a field.
    value.toString().chars().forEach(c -> out.append(Character.isISOControl(c) ? '_' : (char) c));
    out.append("\r\n");
  }

  static String decimal(double value) {
    return String.format(Locale.ROOT, "%.2f", value);
  }

  static String human(long bytes) {
    String[] units = {"B", "K", "M", "G", "T", "P"};
    double value = bytes;
    int unit = 0;
    while (value >= 1024 && unit < units.length - 1) {
      value /= 1024;
      unit++;
    }
    return unit == 0 ? bytes + "B" : String.format(Locale.ROOT, "%.2f%s", value, units[unit]);
  }
}
