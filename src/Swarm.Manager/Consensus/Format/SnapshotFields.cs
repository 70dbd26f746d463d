// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using ApiTask = Swarm.Api.Objects.Task;
using Extension = Swarm.Api.Objects.Extension;

namespace Swarm.Manager;

/// <summary>The fields of the message <c>StoreSnapshot</c>, in the order of their numbers. Each contains all objects of a kind.</summary>
internal static class SnapshotFields
{
    public static readonly IReadOnlyList<SnapshotField> All =
    [
        new(StoreSnapshot.NodesFieldNumber, Node.Parser, static state => state.All<Node>()),
        new(StoreSnapshot.ServicesFieldNumber, Service.Parser, static state => state.All<Service>()),
        new(StoreSnapshot.NetworksFieldNumber, Network.Parser, static state => state.All<Network>()),
        new(StoreSnapshot.TasksFieldNumber, ApiTask.Parser, static state => state.All<ApiTask>()),
        new(StoreSnapshot.ClustersFieldNumber, Cluster.Parser, static state => state.All<Cluster>()),
        new(StoreSnapshot.SecretsFieldNumber, Secret.Parser, static state => state.All<Secret>()),
        new(StoreSnapshot.ResourcesFieldNumber, Resource.Parser, static state => state.All<Resource>()),
        new(StoreSnapshot.ExtensionsFieldNumber, Extension.Parser, static state => state.All<Extension>()),
        new(StoreSnapshot.ConfigsFieldNumber, Config.Parser, static state => state.All<Config>()),
        new(StoreSnapshot.VolumesFieldNumber, Volume.Parser, static state => state.All<Volume>()),
    ];

    /// <summary>Finds a field. Returns null for a field of a newer version.</summary>
    public static SnapshotField? Find(int number) => number >= 1 && number <= All.Count ? All[number - 1] : null;
}

/// <summary>One field of <c>StoreSnapshot</c>.</summary>
/// <param name="Number">The number of the field.</param>
/// <param name="Parser">Reads one object.</param>
/// <param name="GetObjects">Gets the objects of this kind from a state.</param>
internal sealed record SnapshotField(int Number, MessageParser Parser, Func<IStoreReader, IEnumerable<IStoreObject>> GetObjects);
