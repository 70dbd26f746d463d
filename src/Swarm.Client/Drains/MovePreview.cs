// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Adds the fate of each volume to a <see cref="DrainPlan"/>. Has no side effects.</summary>
internal static class MovePreview
{
    // The files are read, sent and written one step after another, so this is a fraction of what a disk or a network can do.
    private const long BytesPerSecond = 30 << 20;
    private const long RestartSeconds = 10;

    /// <param name="sizes">The bytes in each volume that moves, or null where its node can't tell.</param>
    public static DrainPlan Add(DrainPlan plan, DrainedVolume[] volumes, IReadOnlyDictionary<DrainedVolume, long?> sizes, Node[] others)
    {
        List<string> effects = [];
        List<string> warnings = [];
        List<DrainedVolume> moving = [];
        foreach (DrainedVolume volume in volumes)
        {
            string name = $"Volume {volume.Name} on {NameText.Of(volume.Node)}";
            if (volume.Fate != VolumeFate.Moves)
            {
                bool isKept = volume.Fate == VolumeFate.Stays;
                (isKept ? warnings : effects).Add($"{name} {(isKept ? "will stay" : "needn't move")}: {volume.Reason}.");
            }
            else if (volume.Reason.Length > 0 || !others.Any(other => DrainedSnapshots.CanReceive(other, volume.Node)))
            {
                string reason = volume.Reason.Length > 0 ? volume.Reason : "no other node can hold it";
                warnings.Add($"{name} cannot move, because {reason}. Unless that changes, the drain will fail before it starts.");
            }
            else
            {
                moving.Add(volume);
                effects.Add($"{name} ({(sizes[volume] is { } size ? Amounts.FormatBytes(size) : "size unknown")}) will move.");
            }
        }

        long longest = 0;
        foreach (List<DrainedVolume> group in GroupByUsers(moving))
        {
            string[] users = [.. group.SelectMany(static volume => volume.Users).Select(Describe).Distinct().Order(StringComparer.Ordinal)];
            long seconds = RestartSeconds + (group.Sum(volume => sizes[volume] ?? 0) / BytesPerSecond);
            string downtime = group.Exists(volume => sizes[volume] is null)
                ? "Its size is unknown, so there is no estimate."
                : $"Estimated downtime: {GoDuration.Describe(TimeSpan.FromSeconds(seconds))}, assuming {BytesPerSecond >> 20} MiB/s.";
            longest = Math.Max(longest, seconds);
            warnings.Add(
                $"{NameText.List(users)} will stop for the move of {NameText.List([.. group.Select(static v => v.Name)])}. {downtime}"
            );
        }

        return plan with
        {
            Effects = [.. effects, .. plan.Effects],
            Warnings = [.. warnings, .. plan.Warnings],
            BytesToMove = moving.Sum(volume => sizes[volume] ?? 0),
            EstimatedDowntime = TimeSpan.FromSeconds(longest),
        };
    }

    private static string Describe(ClusterTask task) => TaskSettings.IsStandalone(task) ? "workspaces" : NameText.Of(task);

    // Volumes that share a task move together, so the task is down for all of them.
    private static List<List<DrainedVolume>> GroupByUsers(IEnumerable<DrainedVolume> volumes)
    {
        List<List<DrainedVolume>> groups = [];
        foreach (DrainedVolume volume in volumes.Where(static volume => volume.Users.Length > 0))
        {
            List<List<DrainedVolume>> linked = groups.FindAll(group => group.Exists(other => other.Users.Intersect(volume.Users).Any()));
            groups.RemoveAll(linked.Contains);
            groups.Add([.. linked.SelectMany(static group => group), volume]);
        }

        return groups;
    }
}
