// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>
/// Removes the runs and sandboxes of nodes that are gone, except workspaces. Their guests have exited by themselves, and an owner that is
/// alive removes a stopped container long before its lease has passed again. Not thread-safe.
/// </summary>
internal sealed class ExpiredContainers
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private Task _sweeping = Task.CompletedTask;
    private long? _sweptAt;

    /// <summary>Starts a sweep in the background, if one is due.</summary>
    public void Sweep(DockerServices services, string[] ownNodeIds)
    {
        bool isDue = _sweptAt is not { } last || services.Time.GetElapsedTime(last) >= Interval;
        if (isDue && _sweeping.IsCompleted && Parse(services.Info?.SystemTime) is { } now)
        {
            _sweptAt = services.Time.GetTimestamp();
            _sweeping = SweepAsync(services, ownNodeIds, now);
        }
    }

    // All times are the engine's.
    private static async Task SweepAsync(DockerServices services, string[] ownNodeIds, DateTimeOffset now)
    {
        try
        {
            var filters = EngineAccess.Filters(("label", [ContainerLabels.Lease]), ("status", ["created", "exited"]));
            foreach (ContainerListResponse listed in await services.Access.ListContainersAsync(filters, CancellationToken.None))
            {
                if (
                    listed.Labels is not null
                    && listed.Labels.TryGetValue(ContainerLabels.Owner, out string? owner)
                    && !ownNodeIds.Contains(owner)
                    && !ContainerLabels.IsWorkspace(listed.Labels)
                    && listed.Labels.TryGetValue(ContainerLabels.Lease, out string? lease)
                    && uint.TryParse(lease, out uint seconds)
                    && await services.InspectAsync(listed.ID, CancellationToken.None) is { State.Running: false } container
                    && (now - (Parse(container.State.FinishedAt) ?? container.Created)).TotalSeconds > seconds
                )
                {
                    await services.RemoveAsync(container.ID, CancellationToken.None);
                    DockerLog.OrphanRemoved(services.Logger, listed.Labels.TryGetValue(ContainerLabels.TaskId, out string? id) ? id : "");
                }
            }
        }
        catch (Exception e) when (e is DockerApiException or SwarmException or TaskControllerException or ObjectDisposedException)
        {
            // The next sweep tries again.
        }
    }

    private static DateTimeOffset? Parse(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset time) && time.Year > 1 ? time : null;
}
