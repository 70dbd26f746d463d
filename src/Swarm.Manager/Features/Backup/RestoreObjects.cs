// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Restore helpers that work on any kind of object.</summary>
internal static class RestoreObjects
{
    // Per-object overhead in a log entry: the action, new versions and timestamps.
    private const int ActionBytes = 96;

    /// <summary>Returns the maximum size of a new object in a log entry, in bytes.</summary>
    public static int SizeInEntry(IStoreObject o) => o.CalculateSize() + ActionBytes;

    /// <summary>Returns the size of the largest object that a restore can write, in bytes.</summary>
    public static int GetMaxSize(int maxEntryBytes) => maxEntryBytes - ActionBytes;

    /// <summary>Checks whether the store already contains an object from the backup.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the store contains a different object with this
    /// id.</exception>
    public static bool Exists(IStoreReader state, ReservedKinds kinds, IStoreObject o)
    {
        // Match internal secrets by name. Managers renew certificates under the same ID, and each cluster creates its own account. No
        // service references these secrets.
        if (o is Secret { Internal: true } && state.GetByName<Secret>(o.Name) is { Internal: true })
        {
            return true;
        }

        // Running applications recreate their services, kinds, work and keys. RestoreRun merges these with the backed-up ones.
        if (DeclaredServices.FindSuccessor(state, o) is not null)
        {
            return true;
        }

        if (kinds.Contains(o))
        {
            return o is Extension ? state.GetByName<Extension>(o.Name) is not null : Find(state, o) is not null;
        }

        if (Find(state, o) is not { } stored)
        {
            // A cluster has only one ingress network, and no service references it by ID. If it is in use and can't be replaced, treat it
            // as the backup's ingress network.
            return o is Network network
                && network.IsIngress()
                && NetworkUsers.FindIngress(state) is { } ingress
                && NetworkUsers.FindUser(state, ingress.Id) is not null;
        }

        if (!WithoutClusterState(stored).Equals(WithoutClusterState(o)))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{Describe(o)} already exists in the cluster and differs from the object in the backup. "
                    + "Remove it first, or restore into a new cluster"
            );
        }

        return true;
    }

    /// <summary>
    /// Finds the existing network that a backed-up network replaces. Default networks have different IDs in each cluster, and the restored
    /// services reference the IDs in the backup.
    /// </summary>
    /// <returns>The network, or null if there is none or it is in use.</returns>
    public static Network? FindReplaced(IStoreReader state, IStoreObject o)
    {
        if (o is not Network network || !DefaultNetworks.IsDefault(network))
        {
            return null;
        }

        Network? own = network.IsIngress() ? NetworkUsers.FindIngress(state) : state.GetByName<Network>(network.Spec.Annotations.Name);
        if (own is null || own.Id == network.Id || !DefaultNetworks.IsDefault(own))
        {
            return null;
        }

        bool isInUse = NetworkUsers.FindUser(state, own.Id) is not null;
        return isInUse ? null : own;
    }

    /// <summary>Creates an object with its original ID, content and creation time. Services are not supported.</summary>
    public static void Create(IStoreTransaction tx, IStoreObject o)
    {
        switch (o)
        {
            case Extension x:
                tx.Restore(x);
                break;
            case Resource x:
                tx.Restore(x);
                break;
            case Network x:
                if (FindReplaced(tx, x) is { } replaced)
                {
                    tx.Remove<Network>(replaced.Id);
                }

                tx.Restore(x);
                break;
            case Secret x:
                tx.Restore(x);
                break;
            case Config x:
                tx.Restore(x);
                break;
            case Volume x:
                tx.Restore(x);
                break;
            default:
                throw new ArgumentException($"{Describe(o)} cannot be restored here.", nameof(o));
        }
    }

    public static StoreAction ToAction(IStoreObject o)
    {
        StoreAction action = o switch
        {
            Extension x => new() { Extension = x },
            Resource x => new() { Resource = x },
            Network x => new() { Network = x },
            Secret x => new() { Secret = x },
            Config x => new() { Config = x },
            Volume x => new() { Volume = x },
            Service x => new() { Service = x },
            _ => new(),
        };
        action.Action = StoreActionKind.StoreActionCreate;
        return action;
    }

    /// <summary>Formats an object's kind, name and ID for use in messages.</summary>
    public static string Describe(IStoreObject o) =>
        $"{o.Kind.ToString().ToLowerInvariant()} {(o.Name.Length > 0 ? o.Name : o.Id)} (id {o.Id})";

    private static IStoreObject? Find(IStoreReader state, IStoreObject o) =>
        o switch
        {
            Extension => state.Get<Extension>(o.Id),
            Resource => state.Get<Resource>(o.Id),
            Network => state.Get<Network>(o.Id),
            Secret => state.Get<Secret>(o.Id),
            Config => state.Get<Config>(o.Id),
            Volume => state.Get<Volume>(o.Id),
            Service => state.Get<Service>(o.Id),
            _ => null,
        };

    // Strips the fields that the cluster manages.
    private static IStoreObject WithoutClusterState(IStoreObject o) =>
        o switch
        {
            Extension x => x.WithMeta(null),
            Resource x => x.WithMeta(null),
            Network x => x.WithMeta(null).WithDriverState(null).WithIpam(null),
            Secret x => x.WithMeta(null),
            Config x => x.WithMeta(null),
            Volume x => x.WithMeta(null).WithVolumeInfo(null).WithPublishStatus([]),
            Service x => x.WithMeta(null)
                .WithSpecVersion(null)
                .WithPreviousSpecVersion(null)
                .WithEndpoint(null)
                .WithUpdateStatus(null)
                .WithJobStatus(null),
            _ => o,
        };
}
