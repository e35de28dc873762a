import com.ctc.wstx.stax.WstxInputFactory;
import java.io.ByteArrayInputStream;
import java.nio.charset.Charset;
import java.util.*;
import java.util.stream.*;
import javax.xml.stream.*;

/** Prints internal/kinds/xmlcheck/charsets.txt. Run it with java -cp '.tools/synapse/lib/*'. */
public class Charsets {
    public static void main(String[] args) {
        for (Charset c : Charset.availableCharsets().values()) {
            String names = Stream.concat(Stream.of(c.name()), c.aliases().stream().sorted())
                .map(name -> name.toLowerCase(Locale.ROOT))
                .filter(name -> !name.equals("default") && readsASCII(name)) // Java 18 has dropped "default"
                .collect(Collectors.joining(" "));
            if (!names.isEmpty()) {
                System.out.println(names);
            }
        }
    }

    static boolean readsASCII(String name) {
        byte[] doc = ("<?xml version='1.0' encoding='" + name + "'?><a/>").getBytes();
        try {
            return new WstxInputFactory().createXMLStreamReader(new ByteArrayInputStream(doc)).next() == XMLStreamConstants.START_ELEMENT;
        } catch (XMLStreamException e) {
            return false;
        }
    }
}
