// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Pure functions that format and parse the local volumes reported in a task's status.</summary>
/// <remarks>
/// The volumes are encoded as a tag in the status message so that they arrive with the state and any manager preserves them: <c>started
/// [swarm.volumes=rows=l1a2b3c4d,/data]</c>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MountedVolumes
{
    private const string Tag = "volumes";
    private const int MaxVolumes = 32;

    /// <summary>Formats the tag to append to the status message, or returns an empty string if there are no volumes.</summary>
    /// <param name="named">The named volumes and their identities.</param>
    /// <param name="unnamed">The mount paths of anonymous volumes that may hold data.</param>
    public static string Format(IEnumerable<(string Name, string Identity)> named, IEnumerable<string> unnamed)
    {
        string[] all = [.. named.Select(static v => $"{v.Name}={v.Identity}").Concat(unnamed).Take(MaxVolumes)];
        return StatusText.CreateTag(Tag, all);
    }

    /// <summary>Gets the identity of a task's volume, or an empty string if the node hasn't reported it.</summary>
    public static string GetIdentity(ClusterTask task, string volume) => VolumeIdentity.Find(Read(task), volume);

    /// <summary>Gets the mount paths of a task's writable anonymous volumes.</summary>
    public static IEnumerable<string> GetAnonymous(ClusterTask task) =>
        Read(task).Where(static entry => entry.StartsWith('/')).Select(UntrustedText.Sanitize);

    private static string[] Read(ClusterTask task) => StatusText.ReadTag(task.Status?.Message, Tag);
}
