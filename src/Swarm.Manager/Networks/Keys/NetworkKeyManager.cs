// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Creates the cluster's network keys and rotates them every 12 hours while this manager is the leader. The dispatcher distributes them to
/// nodes. Thread-safe.
/// </summary>
internal sealed class NetworkKeyManager : IStartable
{
    /// <summary>The key rotation interval, which matches SwarmKit's.</summary>
    public static readonly TimeSpan RotationInterval = TimeSpan.FromHours(12);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly NetworkKeyMachine _machine = new(RotationInterval, RetryDelay);
    private readonly CertificateIssuer _issuer;
    private readonly LeaderMachineRunner _runner;

    /// <summary>Creates the key manager. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="issuer">Generates the key material.</param>
    /// <param name="mailbox">The mailbox the key manager runs in.</param>
    /// <param name="logger">Receives errors.</param>
    public NetworkKeyManager(StoreWriter writer, CertificateIssuer issuer, Mailbox mailbox, ILogger logger)
    {
        _issuer = issuer;
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, change => Write((NetworkKeyChange)change));
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    private void Write(NetworkKeyChange change)
    {
        IReadOnlyList<ByteString> secrets = NetworkKeyRing.CreateSecrets(_issuer.CreateTokenSecret);
        _runner.Post("network.keys", tx => change.Apply(tx, secrets), (error, now) => _machine.OnWritten(error is null, now));
    }
}
