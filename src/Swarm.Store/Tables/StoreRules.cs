// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store.Internal;

namespace Swarm.Store.Tables;

/// <summary>
/// Store constraints on IDs, unique names, resources and extensions, enforced on every write by both the leader and followers.
/// </summary>
internal static class StoreRules
{
    /// <summary>
    /// Determines whether two versions of an object have the same unique name and, for resources, the same kind. If so, intervening writes
    /// can be reordered safely.
    /// </summary>
    public static bool HasSameUniqueKey(IStoreObject a, IStoreObject b) =>
        string.Equals(TableSchema.Fold(a.Name), TableSchema.Fold(b.Name), StringComparison.Ordinal)
        && (a is not Resource ra || b is not Resource rb || ra.Kind == rb.Kind);

    public static void CheckCreate(StoreRoot root, IStoreObject o)
    {
        CheckIsNew(root, o);
        CheckExtension(root, o);
    }

    /// <summary>Checks that a new object has an ID and that neither its ID nor its name conflicts.</summary>
    public static void CheckIsNew(StoreRoot root, IStoreObject o)
    {
        if (o.Id.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"a {ObjectKinds.Noun(o.Kind)} without an id cannot be stored");
        }

        if (root.Find(o.Kind, o.Id) is not null)
        {
            throw new SwarmException(SwarmErrorCode.AlreadyExists, $"object already exists: {ObjectKinds.Noun(o.Kind)} with id {o.Id}");
        }

        CheckName(root, o);
    }

    /// <summary>Validates an update to a stored object.</summary>
    public static void CheckUpdate(StoreRoot root, IStoreObject old, IStoreObject o)
    {
        if (!HasSameUniqueKey(old, o))
        {
            CheckName(root, o);
        }
        else if (ReferenceEquals(old, o))
        {
            CheckNotRenamedInPlace(root, o);
        }

        CheckExtension(root, o);
    }

    /// <summary>Gets an object, throwing if it does not exist.</summary>
    public static IStoreObject GetStored(StoreRoot root, ObjectKind kind, string id) =>
        root.Find(kind, id)
        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"object does not exist: {ObjectKinds.Noun(kind)} with id {id}");

    /// <summary>
    /// Checks that an extension has no resources. Only the leader checks this, before it renames or removes the extension.
    /// </summary>
    public static void CheckNotInUse(StoreReader reader, Extension extension)
    {
        string name = ((IStoreObject)extension).Name;
        if (reader.ResourcesByKind(name).FirstOrDefault() is { } user)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"extension {name} is in use by resource {user.Annotations?.Name ?? user.Id}; remove its resources first"
            );
        }
    }

    // Passing the stored instance is a valid way to give it a new version, but not after editing it. Only the name can be checked cheaply.
    private static void CheckNotRenamedInPlace(StoreRoot root, IStoreObject o)
    {
        TableState table = root.Table(o.Kind);
        if (table.Schema.UniqueNames && o.Name.Length > 0 && table.FindByName(o.Name)?.Id != o.Id)
        {
            throw new InvalidOperationException(
                $"The stored {ObjectKinds.Noun(o.Kind)} {o.Id} was renamed in place. "
                    + "Do not modify stored objects: create copies with the With… methods."
            );
        }
    }

    private static void CheckName(StoreRoot root, IStoreObject o)
    {
        TableState table = root.Table(o.Kind);
        if (table.Schema.UniqueNames && table.FindByName(o.Name) is { } other && other.Id != o.Id)
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"name conflicts with an existing object: {ObjectKinds.Noun(o.Kind)} {o.Name} already exists"
            );
        }
    }

    public static void CheckExtension(StoreRoot root, IStoreObject o)
    {
        if (o is Resource resource && root.Table(ObjectKind.Extension).FindByName(resource.Kind) is null)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"object kind is unregistered: no extension named {resource.Kind} exists; create it before its resources"
            );
        }
    }
}
