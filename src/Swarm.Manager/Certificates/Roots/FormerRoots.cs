// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Stores the cross certificates that nodes need after the root certificate has changed while they were off. These nodes trust only a
/// former root, as do older clients. A cross certificate is a newer root, signed by an older root. It is stored as a resource of the
/// cluster, until all nodes and clients trust the current root.
/// </summary>
internal static class FormerRoots
{
    /// <summary>The kind of the resource, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.former-root";

    // A node validates paths of up to 8 certificates. A node that missed more changes must join again.
    private const int MaxCertificates = 6;
    private const string Name = Kind + ".certificates";

    /// <summary>Checks whether a node can need cross certificates.</summary>
    public static bool Exist(IStoreReader state) => state.GetByName<Resource>(Name) is not null;

    /// <summary>Reads the cross certificates.</summary>
    /// <returns>The certificates in PEM, the newest first. Empty if all nodes trust the current root.</returns>
    public static ByteString Read(IStoreReader state) =>
        ManagedKinds.ReadPayload<BytesValue>(state.GetByName<Resource>(Name))?.Value ?? ByteString.Empty;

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
            "Certificates for nodes that were off while the root certificate changed. The managers write this resource."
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
