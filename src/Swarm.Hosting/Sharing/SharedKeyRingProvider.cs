// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.DataProtection.AuthenticatedEncryption;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;

namespace Swarm.Hosting;

/// <summary>Gives the key ring to Data Protection. Thread-safe.</summary>
internal sealed class SharedKeyRingProvider(SharedKeyRing keys) : IKeyRingProvider
{
    public IKeyRing GetCurrentKeyRing() => keys.IsStarted ? keys.GetCurrent() : new UnknownKeyRing();

    // The hosted service of Data Protection starts first, and reads the id of the default key. A wait would block the start of the node.
    private sealed class UnknownKeyRing : IKeyRing
    {
        public Guid DefaultKeyId => Guid.Empty;

        public IAuthenticatedEncryptor DefaultAuthenticatedEncryptor => throw NotStarted();

        public IAuthenticatedEncryptor GetAuthenticatedEncryptorByKeyId(Guid keyId, out bool isRevoked) => throw NotStarted();

        private static InvalidOperationException NotStarted() =>
            new("The Data Protection keys come from the cluster. Use them after the start of the host.");
    }
}
