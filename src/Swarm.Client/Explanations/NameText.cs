// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Formats names for display.</summary>
internal static class NameText
{
    private const int MaxListed = 5;

    /// <summary>Gets a node's display name.</summary>
    public static string Of(Node node)
    {
        if (node.Spec?.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        return node.Description?.Hostname is { Length: > 0 } host ? host : node.Id;
    }

    /// <summary>Gets a task's display name: SERVICE.SLOT, or just SERVICE for a global service.</summary>
    public static string Of(ClusterTask task)
    {
        string service = task.ServiceAnnotations?.Name ?? task.ServiceId;
        return task.Slot != 0 || task.HasFirstSlot() ? string.Create(CultureInfo.InvariantCulture, $"{service}.{task.Slot}") : service;
    }

    /// <summary>Joins names with commas, truncating long lists.</summary>
    public static string List(IReadOnlyCollection<string> names) =>
        names.Count <= MaxListed
            ? string.Join(", ", names)
            : $"{string.Join(", ", names.Take(MaxListed))} and {names.Count - MaxListed} more";
}
