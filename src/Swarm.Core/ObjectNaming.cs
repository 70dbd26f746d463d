// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Helpers for the names and IDs by which users refer to cluster objects. Thread-safe.</summary>
public static class ObjectNaming
{
    /// <summary>The label that names the stack an object belongs to. <c>docker stack</c> uses the same label.</summary>
    public const string StackLabel = "com.docker.stack.namespace";

    /// <summary>
    /// Gets an object's display name: the host name of a node, <c>SERVICE.SLOT.ID</c> for an unnamed task (<c>SERVICE.NODE.ID</c> in a
    /// global service), and otherwise the name in its spec. Returns an empty string if it has none.
    /// </summary>
    public static string GetName(IStoreObject o)
    {
        ArgumentNullException.ThrowIfNull(o);
        return o switch
        {
            // A new node may not have reported its host name yet.
            Node { Description.Hostname: { Length: > 0 } hostname } => hostname,
            ClusterTask task => GetTaskName(task),
            _ => o.Name,
        };
    }

    /// <summary>Gets whether a string has the form of a full object ID: 25 digits and lowercase letters.</summary>
    public static bool IsId(ReadOnlySpan<char> text) =>
        text.Length == SwarmId.Length && !text.ContainsAnyExcept("0123456789abcdefghijklmnopqrstuvwxyz");

    private static string GetTaskName(ClusterTask task)
    {
        if (task.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        string service = task.ServiceAnnotations?.Name ?? "";
        return task.Slot != 0 ? $"{service}.{task.Slot}.{task.Id}" : $"{service}.{task.NodeId}.{task.Id}";
    }
}
