import java.nio.file.*;
import java.nio.file.attribute.PosixFilePermissions;

/** Copies a release into a tree. It writes each file under a temporary name, pauses, and renames it. */
public class Deploy {
    public static void main(String[] args) throws Exception {
        Path release = Paths.get(args[0]), tree = Paths.get(args[1]);
        for (Path from : Files.walk(release).filter(Files::isRegularFile).toArray(Path[]::new)) {
            Path to = tree.resolve(release.relativize(from));
            Path temporary = Files.createTempFile(Files.createDirectories(to.getParent()), "deploy", null);
            Files.write(temporary, Files.readAllBytes(from));
            Files.setPosixFilePermissions(temporary, PosixFilePermissions.fromString("rw-r--r--"));
            Thread.sleep(50);
            Files.move(temporary, to, StandardCopyOption.ATOMIC_MOVE);
        }
    }
}
