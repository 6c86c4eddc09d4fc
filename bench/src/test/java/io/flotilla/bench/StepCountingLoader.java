package io.flotilla.bench;

import java.io.IOException;
import java.io.InputStream;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;

/**
 * Loads its own copy of Flotilla's classes, in which the state machine counts its steps: method
 * calls and loop iterations. Unlike time, the count is the same on every machine. Work inside the
 * JDK is not counted.
 */
final class StepCountingLoader extends ClassLoader {
  /** The counter, shared by all copies. Not thread-safe. */
  public static final class Steps {
    private static long count;

    private Steps() {}

    /** Called by the instrumented code. */
    public static void increment() {
      count++;
    }

    /** Returns the steps taken so far. */
    public static long count() {
      return count;
    }
  }

  StepCountingLoader() {
    super(StepCountingLoader.class.getClassLoader());
  }

  @Override
  protected synchronized Class<?> loadClass(String name, boolean resolve)
      throws ClassNotFoundException {
    if (!name.startsWith("io.flotilla.") || name.equals(Steps.class.getName())) {
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    if (loaded != null) {
      return loaded;
    }
    try (InputStream file = getResourceAsStream(name.replace('.', '/') + ".class")) {
      if (file == null) {
        throw new ClassNotFoundException(name);
      }
      byte[] plain = file.readAllBytes();
      byte[] bytes = name.startsWith("io.flotilla.statemachine.") ? instrument(plain) : plain;
      return defineClass(name, bytes, 0, bytes.length);
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }

  private static byte[] instrument(byte[] plain) {
    ClassWriter writer = new ClassWriter(0);
    ClassVisitor visitor =
        new ClassVisitor(Opcodes.ASM9, writer) {
          @Override
          public MethodVisitor visitMethod(
              int access,
              String name,
              String descriptor,
              @Nullable String signature,
              String @Nullable [] exceptions) {
            return new Counting(super.visitMethod(access, name, descriptor, signature, exceptions));
          }
        };
    new ClassReader(plain).accept(visitor, 0);
    return writer.toByteArray();
  }

  /** Counts a step at the method's entry and before each backward jump. */
  private static final class Counting extends MethodVisitor {
    private final Set<Label> passed = new HashSet<>();

    Counting(MethodVisitor next) {
      super(Opcodes.ASM9, next);
    }

    @Override
    public void visitCode() {
      super.visitCode();
      countStep();
    }

    @Override
    public void visitLabel(Label label) {
      passed.add(label);
      super.visitLabel(label);
    }

    @Override
    public void visitJumpInsn(int opcode, Label target) {
      if (passed.contains(target)) {
        countStep();
      }
      super.visitJumpInsn(opcode, target);
    }

    private void countStep() {
      visitMethodInsn(
          Opcodes.INVOKESTATIC, Type.getInternalName(Steps.class), "increment", "()V", false);
    }
  }
}
