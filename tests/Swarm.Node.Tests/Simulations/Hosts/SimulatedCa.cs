// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>An ACME server with an accurate clock, and the client that calls it. Some requests fail.</summary>
internal sealed class SimulatedCa(SimulationLoop loop)
{
    // Key and signature lengths vary, but the same seed must produce log entries of the same size.
    private const int PemLength = 1_000;

    // Like any other fault, this one must be temporary. After more failures, the leader's backoff would outlast the simulation.
    private const int MaxFailures = 3;

    private readonly SeededRandom _random = loop.ForkRandom();
    private int _failures;

    public int Issued { get; private set; }

    public async Task<AcmeResult> OrderAsync(string host, TimeProvider time, CancellationToken cancellationToken)
    {
        await Task.Delay(_random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(5)), time, cancellationToken);
        if ((time.GetUtcNow() - loop.Now).Duration() > AcmeClient.MaxClockSkew)
        {
            return new AcmeResult("", "the clock of the leader is wrong");
        }

        if (_random.Next(8) == 0 && ++_failures <= MaxFailures)
        {
            return new AcmeResult("", "the authority does not respond");
        }

        Issued++;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={host}", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(loop.Now.AddHours(-1), loop.Now.AddDays(90));
        return new AcmeResult($"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}".PadRight(PemLength, '\n'));
    }
}
