// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Tests;

/// <summary>
/// Issues certificates for nodes that don't use TLS. The certificates are real except under Wine, which can't generate the keys.
/// </summary>
internal static class TestIssuer
{
    /// <summary>Gets the real issuer, or a simulated one under Wine. Both are thread-safe.</summary>
    public static CertificateIssuer Instance { get; } = IsWine ? new Simulated() : CertificateIssuer.Default;

    /// <summary>Gets whether the process is running under Wine.</summary>
    public static bool IsWine =>
        OperatingSystem.IsWindows() && NativeLibrary.TryGetExport(NativeLibrary.Load("ntdll.dll"), "wine_get_version", out _);

    /// <summary>Creates an in-memory network that validates certificates with this issuer.</summary>
    public static InMemoryNetwork CreateNetwork() => new(new InMemoryNetworkOptions { Issuer = Instance });

    // Use a random seed so that nodes in different processes get different keys.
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
