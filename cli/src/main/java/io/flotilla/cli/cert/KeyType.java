package io.flotilla.cli.cert;

import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.RSAKeyGenParameterSpec;

/** The algorithm of a new key. Both provide about 128 bits of security. */
public enum KeyType {
  EC,
  RSA;

  KeyPair generate() throws GeneralSecurityException {
    KeyPairGenerator generator = KeyPairGenerator.getInstance(name());
    generator.initialize(
        switch (this) {
          case EC -> new ECGenParameterSpec("secp256r1");
          case RSA -> new RSAKeyGenParameterSpec(3072, RSAKeyGenParameterSpec.F4);
        });
    return generator.generateKeyPair();
  }
}
