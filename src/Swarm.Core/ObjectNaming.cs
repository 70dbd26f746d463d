// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Gets the names with which people refer to stored objects. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ObjectNaming
{
    /// <summary>The label with the name of the stack that an object belongs to. <c>docker stack</c> uses the same label.</summary>
    public const string StackLabel = "com.docker.stack.namespace";

    /// <summary>Gets the name of an object.</summary>
    /// <param name="o">The object.</param>
    /// <returns>
    /// The name in its spec. A node has its host name, and a task the result of <see cref="TaskNaming.Name"/>. Empty if the object has no name.
    /// </returns>
    public static string GetName(IStoreObject o)
    {
        ArgumentNullException.ThrowIfNull(o);
        return o switch
        {
            // A new node has not reported its host name yet.
            Node { Description.Hostname: { Length: > 0 } hostname } => hostname,
            ClusterTask task => TaskNaming.Name(task),
            _ => o.Name,
        };
    }

    /// <summary>Gets the name and the labels that a user has set.</summary>
    /// <param name="o">The object.</param>
    /// <returns>The annotations of the spec, or those of a task. Null if the object has none.</returns>
    public static Annotations? GetAnnotations(this IStoreObject o) =>
        o switch
        {
            Service service => service.Spec?.Annotations,
            Node node => node.Spec?.Annotations,
            Network network => network.Spec?.Annotations,
            Volume volume => volume.Spec?.Annotations,
            Secret secret => secret.Spec?.Annotations,
            Config config => config.Spec?.Annotations,
            Cluster cluster => cluster.Spec?.Annotations,
            ClusterTask task => task.Annotations,
            _ => null,
        };
}
