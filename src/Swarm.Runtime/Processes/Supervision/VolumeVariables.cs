// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Runtime.Process;

/// <summary>Creates the environment variables with the paths of cluster volumes.</summary>
internal static class VolumeVariables
{
    private const string Prefix = "SWARM_VOLUME_";

    /// <summary>Creates one variable for each volume of a task, for example <c>SWARM_VOLUME_DATA=/path</c> for the volume <c>data</c>.</summary>
    /// <param name="task">The task, with the volumes that the managers selected.</param>
    /// <param name="dependencies">The volumes of this node.</param>
    /// <returns>The variables.</returns>
    /// <exception cref="TaskControllerException">Temporary: a volume is not available yet.</exception>
    public static IEnumerable<string> Of(ApiTask task, ITaskDependencies dependencies) => task.GetVolumes().Select(volume =>
    {
        string path = dependencies.GetVolumePath(volume.Id) ?? throw new TaskControllerException(
            TaskControllerErrorKind.Temporary, $"cluster volume {volume.Source} is not available on this node yet");
        return $"{Prefix}{NameOf(volume)}={path}";
    });

    // A volume of a group has the name of the group, because the task does not know which volume it gets.
    private static string NameOf(VolumeAttachment volume)
    {
        string source = volume.Source.StartsWith(TaskVolumes.GroupPrefix, StringComparison.Ordinal)
            ? volume.Source[TaskVolumes.GroupPrefix.Length..] : volume.Source;
        return string.Concat(source.Select(static c => char.IsAsciiLetterOrDigit(c) ? char.ToUpperInvariant(c) : '_'));
    }
}
