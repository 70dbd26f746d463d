// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Stores a cluster's clients as resources, which all managers preserve. A record only describes the client; its certificate stays valid
/// until it expires or is blacklisted in the cluster object.
/// </summary>
internal static class ClientRecords
{
    /// <summary>The extension name and resource kind.</summary>
    public const string Kind = "swarm.ext.v1.client";

    // Resource names must be unique across all kinds.
    private const string NamePrefix = Kind + ".";

    /// <summary>Checks whether a client exists and has not been revoked.</summary>
    public static bool Exists(IStoreReader state, string id) => state.Get<Resource>(id)?.Kind == Kind;

    /// <summary>Gets a client, or null if it does not exist or has been revoked.</summary>
    public static ClientInfo? Get(IStoreReader state, string id) => state.Get<Resource>(id) is { Kind: Kind } stored ? Read(stored) : null;

    /// <summary>
    /// Checks whether the cluster issued this exact certificate to a client. If so, it is valid until it expires, even after a root
    /// rotation. A signature from a previous root is not enough.
    /// </summary>
    public static bool IsIssued(IStoreReader state, string id, ByteString certificatePem, DateTimeOffset now)
    {
        Resource? stored = state.Get<Resource>(id);
        if (stored?.Kind != Kind || Read(stored) is not { } client)
        {
            return false;
        }

        return client.CertificateDigest.Length > 0
            && now < client.ExpiresAt.ToTime()
            && client.CertificateDigest == PemCertificates.GetDigest(certificatePem);
    }

    /// <summary>Checks whether all clients trust a root certificate. Expired clients are ignored.</summary>
    public static bool TrustRoot(IStoreReader state, string rootDigest, DateTimeOffset now) =>
        state.ResourcesByKind(Kind).Select(Read).All(c => c.RootDigest == rootDigest || c.ExpiresAt.ToTime() <= now);

    /// <summary>Gets all clients, ordered by name. Expired clients are included.</summary>
    public static IEnumerable<ClientInfo> GetAll(IStoreReader state) =>
        state.ResourcesByKind(Kind).Select(Read).OrderBy(static c => c.Name, StringComparer.Ordinal);

    /// <summary>Stores a client, replacing any expired client with the same name.</summary>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.AlreadyExists"/>: the name is taken, or the client exists with different permissions.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: a client with the same key was revoked.
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>: there are too many clients.
    /// </exception>
    public static void Create(IStoreTransaction tx, ClientInfo client, int maxClients)
    {
        if (GetCluster(tx).BlacklistedCertificates.ContainsKey(client.Id))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "a client with this key has been revoked. Create a new key for the new client"
            );
        }

        // The clock may be ahead, so keep an expired client until its name is reused or the limit is reached.
        string? named = Find(tx, client.Name)?.Id;
        bool isFull = tx.ResourcesByKind(Kind).Count() >= maxClients;
        foreach (Resource other in tx.ResourcesByKind(Kind).ToList())
        {
            if ((isFull || other.Id == named) && Read(other).ExpiresAt.ToTime() <= tx.Now.ToDateTimeOffset())
            {
                tx.Remove<Resource>(other.Id);
            }
        }

        Resource? stored = Find(tx, client.Name);
        if (stored?.Id == client.Id)
        {
            // A retry has the same key and therefore the same ID. Both certificates are valid, so record the one that expires last.
            ClientInfo known = Read(stored);
            if (
                (known.ReadOnly, known.Restricted, known.Gateway) != (client.ReadOnly, client.Restricted, client.Gateway)
                || !Equals(known.Sandboxes, client.Sandboxes)
            )
            {
                throw new SwarmException(
                    SwarmErrorCode.AlreadyExists,
                    $"client {client.Name} already exists with different permissions. "
                        + $"Revoke it with 'swarmctl client revoke {client.Name}' (in C#: Clients.RevokeAsync)"
                );
            }

            if (!(client.ExpiresAt.ToTime() < known.ExpiresAt.ToTime()))
            {
                tx.Update(stored.WithPayload(Payloads.Pack(client)));
            }

            return;
        }

        if (stored is not null)
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"client {client.Name} already exists. Revoke it with 'swarmctl client revoke {client.Name}' "
                    + "(in C#: Clients.RevokeAsync), or use another name"
            );
        }

        if (tx.ResourcesByKind(Kind).Count() >= maxClients)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the cluster already has {maxClients} clients. Revoke clients that you no longer need"
            );
        }

        ManagedKinds.EnsureExists(tx, Kind, "Clients that may call the control API");

        tx.Create(
            new Resource
            {
                Id = client.Id,
                Annotations = new Annotations { Name = NamePrefix + client.Name },
                Kind = Kind,
                Payload = Payloads.Pack(client),
            }
        );
    }

    /// <summary>Removes a client and blocks its certificate.</summary>
    /// <param name="reference">The client's name or ID.</param>
    /// <returns>The revoked client.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.NotFound"/>: there is no such client.</exception>
    public static ClientInfo Revoke(IStoreTransaction tx, string reference)
    {
        Resource? stored = Find(tx, reference);
        if (stored is null && tx.Get<Resource>(reference) is { Kind: Kind } foundById)
        {
            stored = foundById;
        }

        if (stored is null)
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"client {reference} not found. 'swarmctl client ls' lists all clients " + "(in C#: Clients.ListAsync)"
            );
        }

        ClientInfo client = Read(stored);
        CertificateBlacklist.Add(tx, GetCluster(tx), stored.Id, client.ExpiresAt);
        tx.Remove<Resource>(stored.Id);
        return client;
    }

    /// <summary>Gets the cluster object.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: the cluster is not set up yet.</exception>
    public static Cluster GetCluster(IStoreReader state) =>
        state.All<Cluster>().FirstOrDefault()
        ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the cluster is not initialized yet. Try again in a moment");

    private static Resource? Find(IStoreReader state, string name) =>
        state.GetByName<Resource>(NamePrefix + name) is { Kind: Kind } stored ? stored : null;

    // Another application may have modified the resource, in which case we fall back to its ID and name.
    private static ClientInfo Read(Resource stored)
    {
        if (ManagerRecords.ReadPayload<ClientInfo>(stored) is { } client && client.Id == stored.Id)
        {
            return client;
        }

        string name = stored.Annotations?.Name ?? "";
        return new ClientInfo
        {
            Id = stored.Id,
            Name = name.StartsWith(NamePrefix, StringComparison.OrdinalIgnoreCase) ? name[NamePrefix.Length..] : name,
        };
    }
}
