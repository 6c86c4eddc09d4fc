package io.flotilla.chaos.cluster;

import io.flotilla.chaos.jdk.FsyncHook;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;

/**
 * Makes the fsyncs of a node process hang, slow down or fail.
 *
 * <p>The node runs on a JDK whose {@code FileChannel.force} first calls {@link FsyncHook}. That
 * covers every file, including those of Ratis, and needs neither an edit of the product, a C
 * compiler nor root.
 */
public final class FaultyDisk {
  private static final String CHANNEL = "sun/nio/ch/FileChannelImpl";
  private static final String HOOK = Type.getInternalName(FsyncHook.class);
  private static final String PATCH_DIRECTORY = "jdk-patch";

  /** The flag that loads the patch. The path is relative, because the launcher splits at spaces. */
  static final String JVM_FLAG = "--patch-module=java.base=" + PATCH_DIRECTORY;

  private final Path home;
  private final Path control;

  /**
   * @param home the node's working directory
   */
  FaultyDisk(Path home) {
    this.home = home;
    this.control = home.resolve(FsyncHook.CONTROL);
  }

  /** Blocks every fsync until {@link #heal}. */
  public void hang() {
    set(FsyncHook.HANG);
  }

  /** Makes every fsync take this much longer. */
  public void slowDown(Duration delay) {
    set(FsyncHook.SLOW + delay.toNanos());
  }

  /** Fails the next fsync of a file whose path matches this regular expression. */
  public void failOnce(String paths) {
    set(FsyncHook.FAIL + paths);
  }

  /** Whether a fault is set. That of {@link #failOnce} ends when an fsync has failed. */
  public boolean isFaulty() {
    return Files.exists(control);
  }

  /** Removes the fault, and returns whether one was set. */
  public boolean heal() {
    try {
      return Files.deleteIfExists(control);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void set(String fault) {
    try {
      Path fresh = Files.writeString(home.resolve(FsyncHook.CONTROL + ".new"), fault);
      Files.move(fresh, control, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Returns the launcher's variables that run a node on this JDK, with the patch. It keeps the JVM
   * flags of {@code others}.
   */
  static Map<String, String> environment(Map<String, String> others) {
    return Map.of(
        "FLOTILLA_JAVA_HOME",
        System.getProperty("java.home"),
        "FLOTILLA_AOT",
        "off",
        "FLOTILLA_NODE_OPTS",
        others.getOrDefault(
                "FLOTILLA_NODE_OPTS", System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", ""))
            + " "
            + JVM_FLAG);
  }

  /** Writes the classes that {@link #JVM_FLAG} loads. */
  void install() throws IOException {
    ClassWriter channel = new ClassWriter(ClassWriter.COMPUTE_MAXS);
    new ClassReader(readClass(CHANNEL)).accept(new HookInserter(channel), 0);
    writeClass(CHANNEL, channel.toByteArray());
    writeClass(HOOK, readClass(HOOK));
  }

  private static byte[] readClass(String name) throws IOException {
    try (InputStream in = FaultyDisk.class.getResourceAsStream("/" + name + ".class")) {
      return Objects.requireNonNull(in, name).readAllBytes();
    }
  }

  private void writeClass(String name, byte[] bytes) throws IOException {
    Path file = home.resolve(PATCH_DIRECTORY).resolve(name + ".class");
    Files.createDirectories(file.getParent());
    Files.write(file, bytes);
  }

  /** Inserts {@code FsyncHook.beforeFsync(this.path)} at the start of {@code force}. */
  private static final class HookInserter extends ClassVisitor {
    HookInserter(ClassVisitor next) {
      super(Opcodes.ASM9, next);
    }

    @Override
    public MethodVisitor visitMethod(
        int access, String name, String descriptor, String signature, String[] exceptions) {
      MethodVisitor method = super.visitMethod(access, name, descriptor, signature, exceptions);
      if (!name.equals("force")) {
        return method;
      }
      return new MethodVisitor(Opcodes.ASM9, method) {
        @Override
        public void visitCode() {
          super.visitCode();
          visitVarInsn(Opcodes.ALOAD, 0);
          visitFieldInsn(Opcodes.GETFIELD, CHANNEL, "path", "Ljava/lang/String;");
          visitMethodInsn(
              Opcodes.INVOKESTATIC, HOOK, "beforeFsync", "(Ljava/lang/String;)V", false);
        }
      };
    }
  }
}
