// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Writes names for people. Pure.</summary>
internal static class NameText
{
    private const int MaxListed = 5;

    /// <summary>Gets the name of a node that people use.</summary>
    public static string Of(Node node)
    {
        if (node.Spec?.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        return node.Description?.Hostname is { Length: > 0 } host ? host : node.Id;
    }

    /// <summary>Gets the name of the slot of a task: SERVICE.SLOT. For a global service, it is only the name of the service.</summary>
    public static string Of(ClusterTask task)
    {
        string service = task.ServiceAnnotations?.Name ?? task.ServiceId;
        return task.Slot != 0 || task.HasFirstSlot() ? string.Create(CultureInfo.InvariantCulture, $"{service}.{task.Slot}") : service;
    }

    /// <summary>Joins names for a sentence. Shows only the first ones.</summary>
    public static string List(IReadOnlyCollection<string> names) =>
        names.Count <= MaxListed
            ? string.Join(", ", names)
            : $"{string.Join(", ", names.Take(MaxListed))} and {names.Count - MaxListed} more";
}
