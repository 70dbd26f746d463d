// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Tests;

/// <summary>Provides the certificates for nodes that open no TLS connection. They are real, but Wine cannot create their keys.</summary>
internal static class TestIssuer
{
    /// <summary>Gets the real issuer, or a simulated one under Wine. Thread-safe.</summary>
    public static CertificateIssuer Instance { get; } = IsWine ? new Simulated() : OperatingSystemCertificateIssuer.Instance;

    /// <summary>Gets whether this program runs under Wine.</summary>
    public static bool IsWine =>
        OperatingSystem.IsWindows() && NativeLibrary.TryGetExport(NativeLibrary.Load("ntdll.dll"), "wine_get_version", out _);

    /// <summary>Creates a network whose connections check the certificates of this issuer.</summary>
    public static InMemoryNetwork CreateNetwork() => new(new InMemoryNetworkOptions { Issuer = Instance });

    // Nodes in several processes need different keys.
    private sealed class Simulated() : SimulatedCertificateIssuer(new SeededRandom((ulong)Random.Shared.NextInt64()))
    {
        private readonly Lock _lock = new();

        public override CertificateKeyPair CreateRoot(DateTimeOffset now) => Locked(() => base.CreateRoot(now));

        public override CertificateKeyPair CreateRequest() => Locked(base.CreateRequest);

        public override byte[] CreateTokenSecret() => Locked(base.CreateTokenSecret);

        private T Locked<T>(Func<T> create)
        {
            lock (_lock)
            {
                return create();
            }
        }
    }
}
