// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>What the status of a task says about the local volumes of its container. Pure functions.</summary>
/// <remarks>It is a tag of the message, so it arrives with the state, and all managers keep it: <c>started [swarm.volumes=rows=l1a2b3c4d,/data]</c>.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MountedVolumes
{
    private const string Tag = "volumes";
    private const int MaxVolumes = 32;

    /// <summary>Creates the tag that follows the message. Empty without volumes.</summary>
    /// <param name="named">The volumes with a name, and their identities.</param>
    /// <param name="unnamed">The paths of the volumes without a name that can have data.</param>
    public static string Format(IEnumerable<(string Name, string Identity)> named, IEnumerable<string> unnamed)
    {
        string[] all = [.. named.Select(static v => $"{v.Name}={v.Identity}").Concat(unnamed).Take(MaxVolumes)];
        return StatusText.CreateTag(Tag, all);
    }

    /// <summary>Gets the identity of a volume of a task. Empty if its node has not reported it.</summary>
    public static string GetIdentity(ClusterTask task, string volume) => VolumeIdentity.Find(Read(task), volume);

    /// <summary>Gets the paths at which a task writes to volumes without a name.</summary>
    public static IEnumerable<string> GetUnnamed(ClusterTask task) =>
        Read(task).Where(static entry => entry.StartsWith('/')).Select(ForeignText.Clean);

    private static string[] Read(ClusterTask task) => StatusText.ReadTag(task.Status?.Message, Tag);
}
