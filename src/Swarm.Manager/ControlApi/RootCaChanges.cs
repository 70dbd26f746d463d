// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Computes the cluster's root CA state after a spec change. It generates keys and may call external CAs, so it must run before the
/// transaction. This type is thread-safe.
/// </summary>
/// <param name="issuer">Issues and validates certificates.</param>
/// <param name="external">Signs certificates through external CAs.</param>
internal sealed class RootCaChanges(CertificateIssuer issuer, ExternalSigner external, TimeProvider time)
{
    // A root that is about to expire would have to be rotated again right away.
    private static readonly TimeSpan MinValidity = TimeSpan.FromDays(365);

    /// <summary>Computes the root CA state for the new spec.</summary>
    /// <param name="stored">The current cluster object, including its keys.</param>
    /// <param name="desired">The new spec, including its keys.</param>
    /// <param name="cancellationToken">Cancels calls to external CAs.</param>
    /// <returns>The new root CA state, or the existing instance if nothing changed.</returns>
    /// <exception cref="SwarmException">The new settings are not valid for this cluster.</exception>
    public async Task<RootCA> ApplyAsync(Cluster stored, ClusterSpec desired, CancellationToken cancellationToken)
    {
        RootCA root = stored.RootCa ?? new RootCA();
        CAConfig before = stored.Spec?.CaConfig ?? new CAConfig();
        CAConfig after = desired.CaConfig ?? before;
        ByteString certificate = PemCertificates.Normalize(after.SigningCaCert);
        bool isForced = after.ForceRotate != root.LastForcedRotation;
        bool isSame = certificate.Equals(PemCertificates.Normalize(before.SigningCaCert)) && after.SigningCaKey.Equals(before.SigningCaKey);
        if (certificate.IsEmpty)
        {
            ControlRules.ClusterSigningKey.Require(after.SigningCaKey.IsEmpty);
            return isForced
                ? await StartAsync(root, after, issuer.CreateRoot(time.GetUtcNow()), cancellationToken)
                : await KeepAsync(root, before, after, cancellationToken);
        }

        if (isSame && !isForced)
        {
            return await KeepAsync(root, before, after, cancellationToken);
        }

        await CheckAsync(root, after, certificate, cancellationToken);
        var next = new CertificateKeyPair(certificate, after.SigningCaKey);
        if (certificate.Equals(PemCertificates.Normalize(root.CaCert)))
        {
            // Keep the current root and abort any rotation. Certificates issued by the other root remain valid because their chain includes
            // the cross-signed certificate.
            return root.WithCaKey(next.KeyPem).WithRootRotation(null).WithLastForcedRotation(after.ForceRotate);
        }

        return root.RootRotation is { } rotation && certificate.Equals(PemCertificates.Normalize(rotation.CaCert))
            ? root.WithRootRotation(rotation.WithCaKey(next.KeyPem)).WithLastForcedRotation(after.ForceRotate)
            : await StartAsync(root, after, next, cancellationToken);
    }

    private async Task<RootCA> StartAsync(RootCA root, CAConfig config, CertificateKeyPair next, CancellationToken cancellationToken)
    {
        ByteString cross;
        if (!root.CaKey.IsEmpty)
        {
            cross = issuer.CrossSign(new CertificateKeyPair(root.CaCert, root.CaKey), next.CertificatePem);
        }
        else
        {
            ControlRules.ClusterExternalToExternal.Require(!next.KeyPem.IsEmpty);
            IReadOnlyList<Uri> addresses = ExternalSigner.GetAddresses(config, root.CaCert, root.CaCert);
            ControlRules.ClusterExternalSigner.Require(
                addresses.Count > 0,
                "no external CA is configured for the current root certificate"
            );
            cross = await external.CrossSignAsync(addresses, root.CaCert, next, cancellationToken);
        }

        return root.WithRootRotation(
                new RootRotation
                {
                    CaCert = PemCertificates.Normalize(next.CertificatePem),
                    CaKey = next.KeyPem,
                    CrossSignedCaCert = PemCertificates.Normalize(cross),
                }
            )
            .WithLastForcedRotation(config.ForceRotate);
    }

    // A cluster without a signing key depends on an external CA, so the last one cannot be removed.
    private async Task<RootCA> KeepAsync(RootCA root, CAConfig before, CAConfig after, CancellationToken cancellationToken)
    {
        (ByteString certificate, ByteString key) = root.RootRotation is { } next ? (next.CaCert, next.CaKey) : (root.CaCert, root.CaKey);
        if (key.IsEmpty && !certificate.IsEmpty && !after.ExternalCas.Equals(before.ExternalCas))
        {
            await RequireExternalAsync(root, after, certificate, cancellationToken);
        }

        return root;
    }

    private async Task CheckAsync(RootCA root, CAConfig config, ByteString certificate, CancellationToken cancellationToken)
    {
        CertificateAuthorityInfo ca;
        try
        {
            ca = issuer.ReadCaCertificate(certificate);
        }
        catch (SwarmException e)
        {
            throw ControlRules.ClusterSigningCertificate.Rejection(e.Message);
        }

        ControlRules.ClusterSigningCertificate.Require(
            issuer.FindCorruption(certificate, null) is null,
            "it must be a well-formed, self-signed certificate. Its signature must use SHA-256, SHA-384 or SHA-512, with ECDSA or RSA (at "
                + "least 2048 bits). RSA-PSS is not supported"
        );
        ControlRules.ClusterSigningCertificate.Require(
            ca.NotAfter >= time.GetUtcNow() + MinValidity,
            "it must be valid for at least one more year"
        );
        if (config.SigningCaKey.IsEmpty)
        {
            await RequireExternalAsync(root, config, certificate, cancellationToken);
            return;
        }

        ControlRules.ClusterSigningKey.Require(issuer.MatchesKey(certificate, config.SigningCaKey));

        // With the same key, nodes could not tell the new root from the old one.
        ControlRules.ClusterSigningCertificate.Require(
            certificate.Equals(PemCertificates.Normalize(root.CaCert)) || !issuer.MatchesKey(root.CaCert, config.SigningCaKey),
            "it must use a different key from the current root certificate"
        );
    }

    private async Task RequireExternalAsync(RootCA root, CAConfig config, ByteString certificate, CancellationToken cancellationToken)
    {
        IReadOnlyList<Uri> addresses = ExternalSigner.GetAddresses(config, root.CaCert, certificate);
        string? problem = await external.FindProblemAsync(addresses, certificate, cancellationToken);
        ControlRules.ClusterExternalSigner.Require(problem is null, problem);
    }
}
