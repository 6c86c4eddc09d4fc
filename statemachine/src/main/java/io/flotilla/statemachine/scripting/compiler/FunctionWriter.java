package io.flotilla.statemachine.scripting.compiler;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Generates code for one function. Statements are compiled here, expressions in {@link
 * ExpressionWriter}.
 *
 * <p>Registers are allocated as a stack: local variables take the next ones as they come into
 * scope, with temporaries above them. A variable captured by a nested function is stored in a cell,
 * which its register references. The parser identifies captured variables, so the others have no
 * overhead.
 *
 * <pre>
 *   local a, b = 1, f(x)      R[0] = 1          a
 *                             R[1] = global f   b, once the call is done
 *                             R[2] = x
 *                             R[1] = R[1](R[2])
 * </pre>
 */
final class FunctionWriter {
  private static final int MAX_UPVALUES = 60;

  final CodeBuffer code;
  final ExpressionWriter expressions;
  private final String source;
  private final ChunkCost cost;
  private final Ast.Function tree;
  private final @Nullable FunctionWriter enclosing;
  private final List<Variable> upvalues = new ArrayList<>();
  private final List<FunctionCode> functions = new ArrayList<>();

  /** For each enclosing loop, its unpatched exit jumps. */
  private final List<List<Integer>> breaks = new ArrayList<>();

  FunctionWriter(
      String source, ChunkCost cost, Ast.Function tree, @Nullable FunctionWriter enclosing) {
    this.source = source;
    this.cost = cost;
    this.tree = tree;
    this.enclosing = enclosing;
    code = new CodeBuffer(source);
    expressions = new ExpressionWriter(this);
  }

  FunctionCode write() {
    code.line(tree.firstLine);
    for (Variable parameter : tree.parameters) {
      parameter.register = code.reserve(1);
    }
    Variable argTable = tree.argTable;
    if (argTable != null) {
      argTable.register = code.reserve(1);
      code.emit(tree.usesVararg ? Op.LOAD_NIL : Op.VARARG_TABLE, argTable.register, 0, 0);
      boxIfCaptured(argTable);
    }
    tree.parameters.forEach(this::boxIfCaptured);
    code.activateLocals();
    block(tree.body);
    code.line(tree.lastLine);
    code.emit(Op.RETURN, 0, 1, 0);
    return code.finish(
        tree,
        cost,
        functions.toArray(new FunctionCode[0]),
        upvalues.stream().mapToInt(this::upvalueDescriptor).toArray());
  }

  private int upvalueDescriptor(Variable variable) {
    FunctionWriter outer = Objects.requireNonNull(enclosing);
    return variable.owner == outer.tree ? variable.register : -1 - outer.upvalueIndex(variable);
  }

  /** Whether the variable is a local of this function. */
  boolean owns(Variable variable) {
    return variable.owner == tree;
  }

  /** Returns the upvalue index of a variable of an enclosing function, adding it if needed. */
  int upvalueIndex(Variable variable) {
    int index = upvalues.indexOf(variable);
    if (index >= 0) {
      return index;
    }
    if (upvalues.size() == MAX_UPVALUES) {
      throw code.error(
          "function at line " + tree.firstLine + " has more than " + MAX_UPVALUES + " upvalues");
    }
    if (enclosing != null && !enclosing.owns(variable)) {
      enclosing.upvalueIndex(variable);
    }
    upvalues.add(variable);
    return upvalues.size() - 1;
  }

  /** Compiles a nested function and returns its index. */
  int function(Ast.Function inner) {
    functions.add(new FunctionWriter(source, cost, inner, this).write());
    return functions.size() - 1;
  }

  /** Moves the value of a captured variable into a cell. */
  private void boxIfCaptured(Variable variable) {
    if (variable.captured) {
      code.emit(Op.NEW_CELL, variable.register, 0, 0);
    }
  }

  // ---- statements

  private void block(Ast.Block block) {
    int before = code.activeLocals();
    openBlock(block);
    code.release(before);
  }

  /** Compiles a block whose variables keep their registers until the caller releases them. */
  private void openBlock(Ast.Block block) {
    for (Ast.Statement statement : block.statements()) {
      statement(statement);
      code.release(code.activeLocals());
    }
  }

  private void statement(Ast.Statement statement) {
    switch (statement) {
      case Ast.Block block -> block(block);
      case Ast.LocalStatement local -> {
        code.line(local.line());
        int first = expressions.list(local.values(), local.variables().size());
        declare(local.variables(), first);
      }
      case Ast.LocalFunction local -> localFunction(local);
      case Ast.Assignment assignment -> {
        code.line(assignment.line());
        expressions.assign(assignment.targets(), assignment.values());
      }
      case Ast.CallStatement call -> {
        code.line(call.call().line());
        expressions.call(call.call(), 0);
      }
      case Ast.While loop -> whileLoop(loop);
      case Ast.Repeat loop -> repeatLoop(loop);
      case Ast.If ifStatement -> ifStatement(ifStatement);
      case Ast.NumericFor loop -> numericFor(loop);
      case Ast.GenericFor loop -> genericFor(loop);
      case Ast.Return returnStatement -> {
        code.line(returnStatement.line());
        expressions.returnStatement(returnStatement.values());
      }
      case Ast.Break breakStatement -> {
        code.line(breakStatement.line());
        breaks.getLast().add(code.jump());
      }
    }
  }

  /**
   * Brings variables into scope; their values are in consecutive registers starting at {@code
   * first}.
   */
  private void declare(List<Variable> variables, int first) {
    int register = first;
    for (Variable variable : variables) {
      variable.register = register++;
    }
    code.release(register);
    code.activateLocals();
    variables.forEach(this::boxIfCaptured);
  }

  private void localFunction(Ast.LocalFunction local) {
    Variable variable = local.variable();
    code.line(local.line());
    variable.register = code.reserve(1);
    code.activateLocals();
    if (variable.captured) {
      code.emit(Op.LOAD_NIL, variable.register, 0, 0);
      boxIfCaptured(variable);
      int closureRegister = code.reserve(1);
      code.emit(Op.CLOSURE, closureRegister, 0, function(local.function()));
      code.emit(Op.SET_CELL, variable.register, closureRegister, 0);
    } else {
      code.emit(Op.CLOSURE, variable.register, 0, function(local.function()));
    }
  }

  private void ifStatement(Ast.If ifStatement) {
    code.line(ifStatement.line());
    List<Integer> endJumps = new ArrayList<>();
    int count = ifStatement.conditions().size();
    for (int i = 0; i < count; i++) {
      List<Integer> elseJumps = new ArrayList<>();
      expressions.branch(ifStatement.conditions().get(i), false, elseJumps);
      code.release(code.activeLocals());
      block(ifStatement.blocks().get(i));
      if (i < ifStatement.blocks().size() - 1) {
        endJumps.add(code.jump());
      }
      code.patchToHere(elseJumps);
    }
    if (ifStatement.blocks().size() > count) {
      block(ifStatement.blocks().getLast());
    }
    code.patchToHere(endJumps);
  }

  private void whileLoop(Ast.While loop) {
    code.line(loop.line());
    breaks.add(new ArrayList<>());
    int start = code.pc();
    expressions.branch(loop.condition(), false, breaks.getLast());
    code.release(code.activeLocals());
    block(loop.body());
    code.jumpBack(Op.JUMP_BACK, 0, 0, start);
    code.patchToHere(breaks.removeLast());
  }

  private void repeatLoop(Ast.Repeat loop) {
    code.line(loop.line());
    breaks.add(new ArrayList<>());
    int start = code.pc();
    int before = code.activeLocals();
    openBlock(loop.body());
    List<Integer> exitJumps = breaks.removeLast();
    expressions.branch(loop.condition(), true, exitJumps);
    code.release(before);
    code.jumpBack(Op.JUMP_BACK, 0, 0, start);
    code.patchToHere(exitJumps);
  }

  private void numericFor(Ast.NumericFor loop) {
    code.line(loop.line());
    int before = code.activeLocals();
    int counter = code.reserve(1);
    expressions.toRegister(loop.first(), counter);
    expressions.toRegister(loop.last(), code.reserve(1));
    Ast.Expression step = loop.step();
    expressions.toRegister(step == null ? new Ast.NumberLiteral(1) : step, code.reserve(1));
    code.activateLocals();
    int prepare = code.pc();
    code.emit(Op.FOR_PREP, counter, 0, 0);
    breaks.add(new ArrayList<>());
    int start = code.pc();
    declare(List.of(loop.variable()), code.reserve(1));
    block(loop.body());
    code.patchToHere(prepare);
    code.line(loop.line());
    code.jumpBack(Op.FOR_LOOP, counter, 0, start);
    code.patchToHere(breaks.removeLast());
    code.release(before);
  }

  private void genericFor(Ast.GenericFor loop) {
    code.line(loop.line());
    int before = code.activeLocals();
    int iterator = expressions.list(loop.values(), 3);
    code.release(iterator + 3);
    code.activateLocals();
    int toTest = code.jump();
    breaks.add(new ArrayList<>());
    int start = code.pc();
    int count = loop.variables().size();
    int first = code.reserve(Math.max(3, count));
    declare(loop.variables(), first);
    block(loop.body());
    code.patchToHere(List.of(toTest));
    code.line(loop.line());
    code.emit(Op.GENERIC_FOR_CALL, iterator, count, 0);
    code.jumpBack(Op.GENERIC_FOR_LOOP, iterator, 0, start);
    code.patchToHere(breaks.removeLast());
    code.release(before);
  }
}
