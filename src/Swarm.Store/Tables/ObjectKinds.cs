// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Internal;

/// <summary>Maps stored object types to their kinds and display names.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ObjectKinds
{
    internal const int Count = 10;

    private static readonly string[] Nouns =
    [
        "node",
        "service",
        "task",
        "network",
        "cluster",
        "secret",
        "config",
        "resource",
        "extension",
        "volume",
    ];

    /// <summary>Gets the display name for a kind.</summary>
    public static string Noun(ObjectKind kind) => Nouns[(int)kind];

    /// <summary>Gets the kind that corresponds to a stored object type.</summary>
    public static ObjectKind Of<T>() => Cache<T>.Kind;

    private static ObjectKind Find(Type type) =>
        type switch
        {
            _ when type == typeof(Node) => ObjectKind.Node,
            _ when type == typeof(Service) => ObjectKind.Service,
            _ when type == typeof(ClusterTask) => ObjectKind.Task,
            _ when type == typeof(Network) => ObjectKind.Network,
            _ when type == typeof(Cluster) => ObjectKind.Cluster,
            _ when type == typeof(Secret) => ObjectKind.Secret,
            _ when type == typeof(Config) => ObjectKind.Config,
            _ when type == typeof(Resource) => ObjectKind.Resource,
            _ when type == typeof(Extension) => ObjectKind.Extension,
            _ when type == typeof(Volume) => ObjectKind.Volume,
            _ => (ObjectKind)(-1),
        };

    private static class Cache<T>
    {
        private static readonly ObjectKind Found = Find(typeof(T));

        public static ObjectKind Kind =>
            Found >= 0 ? Found : throw new ArgumentException($"{typeof(T).Name} is not one of the ten stored object kinds.");
    }
}
