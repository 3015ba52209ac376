package harness;

import android.security.keystore.KeyGenParameterSpec;
import android.security.keystore.KeyInfo;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStoreSpi;
import java.security.Provider;
import java.security.ProviderException;
import java.security.SecureRandom;
import java.security.Security;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.KeySpec;
import java.util.function.Supplier;
import javax.crypto.KeyGeneratorSpi;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactorySpi;
import javax.crypto.spec.SecretKeySpec;
import org.robolectric.util.ReflectionHelpers;

/** Android's Keystore, with its one key in a file so that it outlives the process. */
@SuppressWarnings("serial")
final class Keystore extends Provider {
    private static final Path FILE = Device.DIR.resolve("keystore");

    Keystore() {
        super("AndroidKeyStore", "1", "");
        offer("KeyStore", getName(), Keystore::store);
        offer("KeyGenerator", "AES", Generator::new);
        offer("SecretKeyFactory", "AES", Factory::new);
    }

    private void offer(String type, String algorithm, Supplier<Object> create) {
        putService(new Provider.Service(this, type, algorithm, "", null, null) {
            @Override
            public Object newInstance(Object parameter) {
                return create.get();
            }
        });
    }

    /** One of the JDK's in-memory stores, filled from the file. A busy Keystore reports its key as missing. */
    private static Object store() {
        try {
            Provider.Service service = Security.getProvider("SunJSSE").getService("KeyStore", "PKCS12");
            KeyStoreSpi store = (KeyStoreSpi) service.newInstance(null);
            if (Files.exists(FILE) && !Device.is("keystore_busy")) {
                store.engineSetKeyEntry("hundi-data-key", read(), new char[0], null);
            }
            return store;
        } catch (java.security.GeneralSecurityException | IOException error) {
            throw new ProviderException(error);
        }
    }

    private static SecretKey read() throws IOException {
        return new SecretKeySpec(Files.readAllBytes(FILE), "AES");
    }

    private static final class Generator extends KeyGeneratorSpi {
        @Override
        protected void engineInit(AlgorithmParameterSpec parameters, SecureRandom random) {
            if (((KeyGenParameterSpec) parameters).isStrongBoxBacked() && Device.text("strongbox").equals("broken")) {
                throw new ProviderException("StrongBox is unavailable");
            }
        }

        @Override
        protected void engineInit(SecureRandom random) {}

        @Override
        protected void engineInit(int bits, SecureRandom random) {}

        @Override
        protected SecretKey engineGenerateKey() {
            Rules.check(Files.notExists(FILE), "the Keystore key is replaced");
            try {
                Files.write(FILE, new SecureRandom().generateSeed(32));
                return read();
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }

    private static final class Factory extends SecretKeyFactorySpi {
        @Override
        protected KeySpec engineGetKeySpec(SecretKey key, Class<?> type) {
            KeyInfo info = Services.allocate(KeyInfo.class);
            ReflectionHelpers.setField(info, "mInsideSecureHardware", true);
            return info;
        }

        @Override
        protected SecretKey engineGenerateSecret(KeySpec specification) {
            throw new UnsupportedOperationException();
        }

        @Override
        protected SecretKey engineTranslateKey(SecretKey key) {
            throw new UnsupportedOperationException();
        }
    }
}
