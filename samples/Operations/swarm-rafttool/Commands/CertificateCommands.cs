// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Samples.RaftTool.Commands;

/// <summary>
/// The <c>swarm-rafttool renew-certs</c> and <c>downgrade-key</c> commands, which rewrite the node's certificate and key. No other command
/// modifies the state directory.
/// </summary>
internal static class CertificateCommands
{
    private const string Downgraded = "EC PRIVATE KEY";

    /// <summary>
    /// Creates the <c>renew-certs</c> command, which recovers a cluster whose certificates all expired while it was stopped.
    /// </summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command BuildRenew(StateDirectoryOptions directoryOptions, TextWriter output, TimeProvider time) =>
        directoryOptions.CreateCommand(
            "renew-certs",
            "Issue a new certificate for the manager using the CA key in the store",
            [],
            (manager, _) =>
            {
                CertificateDirectory directory = Certificates(manager);
                NodeCredentials old = Load(directory);
                StoreView store = manager.Replay();
                Cluster cluster = store.Get<Cluster>(old.Organization)
                    ?? throw new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        $"the certificate belongs to cluster {old.Organization}, which does not exist in the store"
                    );
                if (cluster.RootCa is not { CaKey.IsEmpty: false } root)
                {
                    throw new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        "the store does not contain the CA key, so no certificate can be issued"
                    );
                }

                if (store.Get<Node>(old.NodeId)?.Role != NodeRole.Manager)
                {
                    throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"node {old.NodeId} is no longer a manager of the cluster");
                }

                var ca = new ClusterCa(CertificateIssuer.Default, new CertificateKeyPair(root.CaCert, root.CaKey));
                TimeSpan validity = cluster.Spec?.CaConfig?.NodeCertExpiry?.ToTimeSpan() ?? SwarmDefaults.NodeCertificateExpiry;
                NodeCredentials renewed = ca.IssueCredentials(old.NodeId, NodeRole.Manager, old.Organization, validity, time.GetUtcNow());
                directory.Save(renewed);
                output.WriteLine($"The certificate of {renewed.NodeId} is valid until {renewed.NotAfter:u}");
                return 0;
            }
        );

    /// <summary>
    /// Creates the <c>downgrade-key</c> command, which converts the key for software that only reads the older SEC 1 format.
    /// </summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command BuildDowngrade(StateDirectoryOptions directoryOptions, TextWriter output) =>
        directoryOptions.CreateCommand(
            "downgrade-key",
            "Convert the node's private key to the older format (SEC 1 instead of PKCS #8)",
            [],
            (manager, _) =>
            {
                CertificateDirectory directory = Certificates(manager);
                NodeCredentials old = Load(directory);
                string pem = old.Pair.KeyPem.ToStringUtf8();
                if (pem.Contains(Downgraded, StringComparison.Ordinal))
                {
                    output.WriteLine("The key is already in the older format");
                    return 0;
                }

                using var key = ECDsa.Create();
                try
                {
                    key.ImportFromPem(pem);
                }
                catch (ArgumentException e)
                {
                    throw new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        "the node's key is not an elliptic-curve key, so there is no older format for it",
                        e
                    );
                }

                var pair = new CertificateKeyPair(old.Pair.CertificatePem, ByteString.CopyFromUtf8(key.ExportECPrivateKeyPem()));
                directory.Save(NodeCredentials.Create(CertificateIssuer.Default, pair, old.RootPem));
                output.WriteLine("Converted the key to the older format");
                return 0;
            }
        );

    private static CertificateDirectory Certificates(StoppedManager manager) =>
        new(Path.Combine(manager.Directory, "certificates"), CertificateIssuer.Default) { Protector = manager.Keys?.Protector };

    private static NodeCredentials Load(CertificateDirectory directory) =>
        directory.Load() ?? throw new SwarmException(SwarmErrorCode.NotFound, $"there is no certificate in {directory.Path}");
}
