// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>
/// Encrypts the private keys that a locked manager stores in its <see cref="CertificateDirectory"/>. Implementations are thread-safe.
/// </summary>
public interface IKeyProtector
{
    /// <summary>
    /// Converts a key into the form in which it must be stored now. The key is encrypted if the manager is locked, otherwise it is
    /// unchanged.
    /// </summary>
    /// <param name="keyPem">The key in PEM.</param>
    /// <returns>The content to store.</returns>
    ByteString Protect(ByteString keyPem);

    /// <summary>Reads a stored key, encrypted or not.</summary>
    /// <param name="stored">The stored content.</param>
    /// <param name="isCurrent">True if <see cref="Protect"/> would return the same form now. If false, store the key again.</param>
    /// <returns>The key in PEM.</returns>
    /// <exception cref="Core.SwarmException">
    /// FailedPrecondition: the key is damaged, or it is encrypted with a key that is not available.
    /// </exception>
    ByteString Unprotect(ByteString stored, out bool isCurrent);
}
