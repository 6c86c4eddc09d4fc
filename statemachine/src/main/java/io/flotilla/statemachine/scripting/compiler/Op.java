package io.flotilla.statemachine.scripting.compiler;

/**
 * Opcodes and instruction encoding. An instruction is a {@code long}:
 *
 * <pre>
 *   bits   0…7 opcode    8…15 A, a register    16…31 B    32…63 C, signed
 * </pre>
 *
 * R[x] is a register, S[x] a string constant, N[x] a number constant, and {@code top} the end of a
 * value list whose length is known only at run time. A jump adds C to the index of the next
 * instruction. A conditional jump adds C / 2 if its outcome equals the lowest bit of C.
 *
 * <p>Each instruction costs one step. Adding or removing an opcode changes the cost of scripts and
 * requires a new feature level.
 */
public final class Op {
  /** R[A] = R[B]. */
  public static final int MOVE = 0;

  /** R[A] = S[C]. */
  public static final int LOAD_STRING = 1;

  /** R[A] = N[C]. */
  public static final int LOAD_NUMBER = 2;

  /** R[A] to R[A + B] = nil. */
  public static final int LOAD_NIL = 3;

  /** R[A] = (B == 1). */
  public static final int LOAD_BOOLEAN = 4;

  /** R[A] = a new cell holding R[A]. */
  public static final int NEW_CELL = 5;

  /** R[A] = the value in cell R[B]. */
  public static final int GET_CELL = 6;

  /** The value in cell R[A] = R[B]. */
  public static final int SET_CELL = 7;

  /** R[A] = upvalue B. */
  public static final int GET_UPVALUE = 8;

  /** Upvalue B = R[A]. */
  public static final int SET_UPVALUE = 9;

  /** R[A] = global S[C]. */
  public static final int GET_GLOBAL = 10;

  /** Global S[C] = R[A]. */
  public static final int SET_GLOBAL = 11;

  /** R[A] = R[B][S[C]]. */
  public static final int GET_FIELD = 12;

  /** R[A] = R[B][R[C]]. */
  public static final int GET_INDEX = 13;

  /** R[A][S[C]] = R[B]. */
  public static final int SET_FIELD = 14;

  /** R[A][R[B]] = R[C]. */
  public static final int SET_INDEX = 15;

  /** R[A + 1] = R[B]; R[A] = R[B][S[C]]. */
  public static final int SELF = 16;

  /** R[A] = R[B] + R[C]; likewise for the following opcodes. */
  public static final int ADD = 17;

  public static final int SUB = 18;
  public static final int MUL = 19;
  public static final int DIV = 20;
  public static final int MOD = 21;
  public static final int POW = 22;

  /** R[A] = R[B] + N[C]; likewise for the following opcodes. */
  public static final int ADD_NUMBER = 23;

  public static final int SUB_NUMBER = 24;
  public static final int MUL_NUMBER = 25;
  public static final int DIV_NUMBER = 26;
  public static final int MOD_NUMBER = 27;
  public static final int POW_NUMBER = 28;

  /** R[A] = -R[B]. */
  public static final int NEGATE = 29;

  /** R[A] = not R[B]. */
  public static final int NOT = 30;

  /** R[A] = #R[B]. */
  public static final int LENGTH = 31;

  /** R[A] = R[B] .. R[B + 1] .. up to R[B + C - 1]. */
  public static final int CONCAT = 32;

  /** Jumps forward. */
  public static final int JUMP = 33;

  /** Jumps backward. */
  public static final int JUMP_BACK = 34;

  /** Condition: R[A] is true. */
  public static final int TEST = 35;

  /** Condition: R[A] == R[B]. */
  public static final int EQUAL = 36;

  /** Condition: R[A] == S[B]. */
  public static final int EQUAL_STRING = 37;

  /** Condition: R[A] == N[B]. */
  public static final int EQUAL_NUMBER = 38;

  /** Condition: R[A] == nil. */
  public static final int IS_NIL = 39;

  /** Condition: R[A] &lt; R[B]. */
  public static final int LESS = 40;

  /** Condition: R[A] &lt;= R[B]. */
  public static final int LESS_EQUAL = 41;

  /** Condition: R[A] &lt; N[B]. */
  public static final int LESS_NUMBER = 42;

  /** Condition: R[A] &lt;= N[B]. */
  public static final int LESS_EQUAL_NUMBER = 43;

  /** Condition: N[B] &lt; R[A]. */
  public static final int GREATER_NUMBER = 44;

  /** Condition: N[B] &lt;= R[A]. */
  public static final int GREATER_EQUAL_NUMBER = 45;

  /**
   * Calls R[A] with the next B - 1 registers as arguments, or up to top if B is 0. Stores C results
   * starting at R[A], or all results up to top if C is -1.
   */
  public static final int CALL = 46;

  /**
   * Like a call with all results, but replaces the caller's frame. Followed by a RETURN from R[A].
   */
  public static final int TAIL_CALL = 47;

  /** Returns B - 1 registers starting at R[A], or up to top if B is 0. */
  public static final int RETURN = 48;

  /**
   * Checks R[A] (initial value), R[A + 1] (limit) and R[A + 2] (step) of a numeric for, and jumps
   * to its FOR_LOOP.
   */
  public static final int FOR_PREP = 49;

  /** R[A] += R[A + 2]; if the limit R[A + 1] is not passed, R[A + 3] = R[A] and jumps back. */
  public static final int FOR_LOOP = 50;

  /**
   * B registers starting at R[A + 3] = R[A](R[A + 1], R[A + 2]). If the iterator is {@code next},
   * also executes the following GENERIC_FOR_LOOP.
   */
  public static final int GENERIC_FOR_CALL = 51;

  /** If R[A + 3] is not nil, R[A + 2] = R[A + 3] and jumps back. */
  public static final int GENERIC_FOR_LOOP = 52;

  /** R[A] = a closure of nested function C, with its upvalues. */
  public static final int CLOSURE = 53;

  /** Copies B - 1 varargs, or all of them up to top, to the registers starting at R[A]. */
  public static final int VARARG = 54;

  /** R[A] = a table of the varargs, with their count in field {@code n}. */
  public static final int VARARG_TABLE = 55;

  /** R[A] = a new table with array size C and hash size B. */
  public static final int NEW_TABLE = 56;

  /** R[A][C + i] = R[A + i] for i from 1 to B - 1, or up to top if B is 0. */
  public static final int SET_LIST = 57;

  private Op() {}

  /** Encodes an instruction. */
  static long encode(int opcode, int a, int b, int c) {
    return (long) c << 32 | ((long) b & 0xffff) << 16 | (long) a << 8 | opcode;
  }

  /** Decodes the opcode. */
  public static int opcode(long instruction) {
    return (int) instruction & 0xff;
  }

  /** Decodes operand A. */
  public static int a(long instruction) {
    return (int) instruction >>> 8 & 0xff;
  }

  /** Decodes operand B. */
  public static int b(long instruction) {
    return (int) instruction >>> 16;
  }

  /** Decodes operand C. */
  public static int c(long instruction) {
    return (int) (instruction >> 32);
  }
}
