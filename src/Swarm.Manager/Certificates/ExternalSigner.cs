// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>Signs certificates through a cluster's external CAs. Thread-safe.</summary>
/// <param name="caClient">The client for external CAs, or null if this manager doesn't support them.</param>
/// <param name="issuer">Verifies the issued certificates.</param>
internal sealed class ExternalSigner(IExternalCaClient? caClient, CertificateIssuer issuer)
{
    /// <summary>Gets the addresses of the external CAs that currently sign the cluster's certificates.</summary>
    /// <returns>The addresses in the order to try them, or an empty list if the cluster signs with its own key.</returns>
    public static IReadOnlyList<Uri> GetAddresses(Cluster cluster)
    {
        RootCA root = cluster.RootCa ?? new RootCA();
        return GetAddresses(cluster.Spec?.CaConfig, root.CaCert, root.RootRotation?.CaCert ?? root.CaCert);
    }

    /// <summary>Gets the addresses of the external CAs that sign with the given root.</summary>
    /// <param name="config">The cluster's CA configuration.</param>
    /// <param name="currentRoot">The current root certificate, which is assumed for any CA configured without one.</param>
    /// <param name="root">The root certificate to sign with.</param>
    /// <returns>The addresses, in configuration order.</returns>
    public static IReadOnlyList<Uri> GetAddresses(CAConfig? config, ByteString currentRoot, ByteString root)
    {
        if (config is not { ExternalCas.Count: > 0 })
        {
            return [];
        }

        ByteString desired = PemCertificates.Normalize(root);
        return
        [
            .. config
                .ExternalCas.Where(static ca => ca.Protocol == ExternalCA.Types.CAProtocol.Cfssl)
                .Where(ca => PemCertificates.Normalize(ca.CaCert.IsEmpty ? currentRoot : ca.CaCert).Equals(desired))
                .Select(static ca => Uri.TryCreate(ca.Url, UriKind.Absolute, out Uri? address) ? address : null)
                .OfType<Uri>(),
        ];
    }

    /// <summary>Checks that at least one of the CAs is reachable and trusted.</summary>
    /// <param name="rootPem">The root that the server certificates must chain to.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>The reason no CA is usable, or null if at least one is.</returns>
    public async Task<string?> FindProblemAsync(IReadOnlyList<Uri> addresses, ByteString rootPem, CancellationToken cancellationToken)
    {
        string problem = "no external CA is configured for this root certificate";
        foreach (Uri address in addresses)
        {
            try
            {
                await Require().CheckAsync(address, rootPem, cancellationToken);
                return null;
            }
            catch (SwarmException e)
            {
                problem = e.Message;
            }
        }

        return problem;
    }

    /// <summary>Signs a certificate, trying each of the cluster's external CAs in turn.</summary>
    /// <param name="crossCertificates">The PEM-encoded certificates to append to the new certificate.</param>
    /// <param name="request">Describes the certificate to issue.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The PEM-encoded certificate, followed by its cross certificates.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/> if a CA rejected the request. Other errors can be retried later.
    /// </exception>
    public async Task<ByteString> SignAsync(
        Cluster cluster,
        ByteString crossCertificates,
        ExternalCertificateRequest request,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        ByteString roots = ClusterCaLoader.GetClientRoots(cluster);
        return await TryEachAsync(GetAddresses(cluster), async address =>
        {
            ByteString signed = PemCertificates.Normalize(await Require().SignAsync(address, roots, request, cancellationToken));
            ByteString chain = ByteString.CopyFrom([
                .. signed.Span,
                .. ClusterCaLoader.GetCrossCertificates(cluster, crossCertificates).Span,
            ]);
            Check(address, chain, cluster.RootCa.CaCert, request.Subject, now);
            return chain;
        });
    }

    /// <summary>Asks an external CA to cross-sign a new root certificate.</summary>
    /// <param name="addresses">The addresses of the current root's CA.</param>
    /// <param name="currentRoot">The current root certificate.</param>
    /// <param name="newRoot">The new root certificate with its key.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The PEM-encoded cross certificate.</returns>
    /// <exception cref="SwarmException">No CA signed the certificate.</exception>
    public async Task<ByteString> CrossSignAsync(
        IReadOnlyList<Uri> addresses,
        ByteString currentRoot,
        CertificateKeyPair newRoot,
        CancellationToken cancellationToken
    )
    {
        var request = new ExternalCertificateRequest(issuer.CreateCaRequest(newRoot), Subject: null, [], IsCa: true);
        ByteString subject = issuer.ReadCaCertificate(newRoot.CertificatePem).Subject;
        return await TryEachAsync(addresses, async address =>
        {
            ByteString cross = PemCertificates.Normalize(await Require().SignAsync(address, currentRoot, request, cancellationToken));
            return issuer.ReadCaCertificate(cross).Subject.Equals(subject)
                ? cross
                : throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{address} signed the new root certificate with a different subject"
                );
        });
    }

    // Returns the first certificate issued, or throws the last CA's error.
    private static async Task<ByteString> TryEachAsync(IReadOnlyList<Uri> addresses, Func<Uri, Task<ByteString>> sign)
    {
        SwarmException? error = null;
        foreach (Uri address in addresses)
        {
            try
            {
                return await sign(address);
            }
            catch (SwarmException e)
            {
                error = e;
            }
        }

        throw error ?? new SwarmException(SwarmErrorCode.FailedPrecondition, "the cluster has no external CA");
    }

    // Don't trust the external CA's response. A different subject could give a worker manager privileges.
    private void Check(Uri address, ByteString certificatePem, ByteString rootPem, CertificateSubject? subject, DateTimeOffset now)
    {
        issuer.Verify(certificatePem, rootPem, now);
        if (issuer.ReadSubject(certificatePem).Subject != subject)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{address} issued a certificate with a different subject. Check the external CA's configuration"
            );
        }
    }

    private IExternalCaClient Require() =>
        caClient
        ?? throw new SwarmException(
            SwarmErrorCode.FailedPrecondition,
            $"this manager cannot use external CAs. Call SwarmManagerOptions.{nameof(SwarmManagerOptions.UseExternalCas)}"
        );
}
