// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Stores cross certificates (a newer root signed by an older one) for peers that trust only a previous root: older clients, and nodes that
/// were offline during a rotation. They are kept in a cluster resource until all nodes and clients trust the current root.
/// </summary>
internal static class FormerRoots
{
    /// <summary>The resource kind, and the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.former-root";

    // Nodes validate chains of up to 8 certificates. A node that has missed more rotations than this must rejoin.
    private const int MaxCertificates = 6;
    private const string Name = Kind + ".certificates";

    /// <summary>Checks whether any cross certificates are stored.</summary>
    public static bool Exist(IStoreReader state) => state.GetByName<Resource>(Name) is not null;

    /// <summary>Reads the cross certificates.</summary>
    /// <returns>The PEM-encoded certificates, newest first, or an empty value if all nodes trust the current root.</returns>
    public static ByteString Read(IStoreReader state) =>
        ManagerRecords.ReadPayload<BytesValue>(state.GetByName<Resource>(Name))?.Value ?? ByteString.Empty;

    /// <summary>Adds the cross certificate of the newest root.</summary>
    public static void Add(IStoreTransaction tx, ByteString crossCertificate)
    {
        var all = ByteString.CopyFrom([.. PemCertificates.Normalize(crossCertificate).Span, .. Read(tx).Span]);
        var payload = Payloads.Pack(new BytesValue { Value = PemCertificates.Take(all, MaxCertificates) });
        if (tx.GetByName<Resource>(Name) is { } stored)
        {
            tx.Update(stored.WithPayload(payload));
            return;
        }

        ManagedKinds.EnsureExists(
            tx,
            Kind,
            "Certificates for nodes that were offline during a root CA rotation. Maintained by the managers."
        );

        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = Name },
                Kind = Kind,
                Payload = payload,
            }
        );
    }

    /// <summary>Removes all cross certificates. Does nothing if there are none.</summary>
    public static void Remove(IStoreTransaction tx)
    {
        if (tx.GetByName<Resource>(Name) is { } stored)
        {
            tx.Remove<Resource>(stored.Id);
        }
    }
}
