// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Rpc;

/// <summary>
/// Encrypts the private keys that a locked manager stores in its <see cref="CertificateDirectory"/>. Implementations are thread-safe.
/// </summary>
public interface IKeyProtector
{
    /// <summary>Prepares a key for storage, encrypting it if the manager is locked and returning it unchanged otherwise.</summary>
    /// <param name="keyPem">The PEM-encoded key.</param>
    /// <returns>The content to store.</returns>
    ByteString Protect(ByteString keyPem);

    /// <summary>Reads a stored key, encrypted or not.</summary>
    /// <param name="stored">The stored content.</param>
    /// <param name="isCurrent">
    /// True if the key is stored in the form that <see cref="Protect"/> currently produces; false if it needs to be rewritten.
    /// </param>
    /// <returns>The PEM-encoded key.</returns>
    /// <exception cref="Core.SwarmException">
    /// FailedPrecondition: the key is corrupt, or the key that encrypted it is unavailable.
    /// </exception>
    ByteString Unprotect(ByteString stored, out bool isCurrent);
}
