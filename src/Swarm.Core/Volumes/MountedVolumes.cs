// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>What the status of a task says about the local volumes of its container. Pure functions.</summary>
/// <remarks>It is a part of the message, so it arrives with the state, and all managers keep it: <c>started (volumes: rows=l1a2b3c4d, /data)</c>.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MountedVolumes
{
    private const string Start = " (volumes: ";
    private const string Separator = ", ";
    private const int MaxVolumes = 32;

    /// <summary>Creates the text that follows the message. Empty without volumes.</summary>
    /// <param name="named">The volumes with a name, and their identities.</param>
    /// <param name="unnamed">The paths of the volumes without a name that can have data.</param>
    public static string Format(IEnumerable<(string Name, string Identity)> named, IEnumerable<string> unnamed)
    {
        string[] all = [.. named.Select(static v => $"{v.Name}={v.Identity}").Concat(unnamed).Take(MaxVolumes)];
        return all.Length == 0 ? "" : $"{Start}{string.Join(Separator, all)})";
    }

    /// <summary>Gets the identity of a volume of a task. Empty if its node has not reported it.</summary>
    public static string GetIdentity(ClusterTask task, string volume) => VolumeIdentity.Find(Read(task), volume);

    /// <summary>Gets the paths at which a task writes to volumes without a name.</summary>
    public static IEnumerable<string> GetUnnamed(ClusterTask task) =>
        Read(task).Where(static entry => entry.StartsWith('/')).Select(ForeignText.Clean);

    private static string[] Read(ClusterTask task) =>
        task.Status?.Message is { } message && message.EndsWith(')') && message.IndexOf(Start, StringComparison.Ordinal) is >= 0 and var at
            ? message[(at + Start.Length)..^1].Split(Separator)
            : [];
}
