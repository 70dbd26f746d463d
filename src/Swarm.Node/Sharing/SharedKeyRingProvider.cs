// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.DataProtection.AuthenticatedEncryption;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting;

/// <summary>Supplies the shared key ring to Data Protection. Thread-safe.</summary>
internal sealed class SharedKeyRingProvider(SharedKeyRing keys) : IKeyRingProvider, IHostedService
{
    private volatile bool _isStarted;

    public IKeyRing GetCurrentKeyRing() => _isStarted || keys.Current is not null ? keys.GetCurrent() : new UnknownKeyRing();

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _isStarted = true;
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // A placeholder for Data Protection's hosted service, which reads the default key ID before the node starts. Waiting there would block
    // node startup.
    private sealed class UnknownKeyRing : IKeyRing
    {
        public Guid DefaultKeyId => Guid.Empty;

        public IAuthenticatedEncryptor DefaultAuthenticatedEncryptor => throw NotStarted();

        public IAuthenticatedEncryptor GetAuthenticatedEncryptorByKeyId(Guid keyId, out bool isRevoked) => throw NotStarted();

        private static InvalidOperationException NotStarted() =>
            new("The Data Protection keys are loaded from the cluster and are not available until the host has started.");
    }
}
