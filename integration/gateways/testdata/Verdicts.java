import com.ctc.wstx.stax.WstxInputFactory;
import java.io.*;
import java.util.Base64;
import javax.xml.stream.*;

/** Reads one document a line, in Base64, and prints "ok" or why Woodstox refuses it. It fetches nothing. */
public class Verdicts {
    public static void main(String[] args) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            XMLInputFactory factory = new WstxInputFactory();
            factory.setProperty("com.ctc.wstx.lazyParsing", false);
            factory.setXMLResolver((id, address, base, name) ->
                new ByteArrayInputStream((address.endsWith(".dtd") ? "<!ENTITY outside 'x'>" : " ").getBytes()));
            try {
                XMLStreamReader doc = factory.createXMLStreamReader(new ByteArrayInputStream(Base64.getDecoder().decode(line)));
                while (doc.hasNext()) {
                    doc.next();
                }
                System.out.println("ok");
            } catch (XMLStreamException | RuntimeException e) {
                System.out.println(String.valueOf(e.getMessage()).replaceAll("\\s", " "));
            }
        }
    }
}
