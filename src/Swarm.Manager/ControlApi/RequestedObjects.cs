// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>Looks up the objects named in requests, failing with SwarmKit-compatible errors.</summary>
internal static class RequestedObjects
{
    /// <summary>Gets the noun for an object kind in error messages, such as "service".</summary>
    public static string KindOf<T>() => ObjectKinds.Noun(ObjectKinds.Of<T>());

    public static void RequireId<T>(string id) => ControlRules.ObjectId.Require(id.Length > 0, KindOf<T>());

    public static void RequireFreeName<T>(IStoreReader state, string name)
        where T : class, IStoreObject => ControlRules.NameFree.Require(state.GetByName<T>(name) is null, KindOf<T>(), name);

    public static T Read<T>(IStoreReader state, string id)
        where T : class, IStoreObject
    {
        RequireId<T>(id);
        return state.Get<T>(id) ?? throw ControlRules.ObjectExists.Rejection(KindOf<T>(), id);
    }

    /// <summary>Returns the object for an update. The request must contain the current version of the object.</summary>
    public static T ReadForUpdate<T>(IStoreReader state, string id, ObjectVersion? version)
        where T : class, IStoreObject
    {
        T stored = Read<T>(state, id);
        ControlRules.ObjectVersion.Require(version is not null, KindOf<T>());
        ControlRules.ObjectSequence.Require(stored.Meta?.Version?.Index == version!.Index);
        return stored;
    }

    /// <summary>Finds a network by ID, or by name if the ID is empty.</summary>
    public static Network ReadNetwork(IStoreReader state, string id, string name) =>
        id.Length > 0
            ? Read<Network>(state, id)
            : state.GetByName<Network>(name) ?? throw ControlRules.ObjectExists.Rejection(KindOf<Network>(), name);
}
