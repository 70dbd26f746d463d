// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using Docker.DotNet;
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Detects whether a container was killed because it exceeded its memory limit. The engine sets the flag in the container state only if it
/// receives this information before the end of the container. The event "oom" always arrives, but sometimes after the end.
/// </summary>
internal static class OutOfMemory
{
    private static readonly TimeSpan MaxEventDelay = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Checks the state of the container. If the state is not conclusive, searches for the event. Waits at most 2 s by the clock of the
    /// engine.
    /// </summary>
    public static async Task<bool> EndedAsync(EngineSession session, ContainerInspectResponse container, CancellationToken stop)
    {
        State state = container.State ?? new State();
        if (
            state.OOMKilled
            || state.ExitCode != ContainerExitStatus.Killed
            || ContainerExitStatus.IsRemoved(container)
            || container.HostConfig is not { Memory: > 0 }
            || At(state.StartedAt) is not { } started
            || At(state.FinishedAt) is not { } finished
        )
        {
            return state.OOMKilled;
        }

        return await HappenedAsync(session, container.ID, started, finished, stop);
    }

    /// <summary>Checks whether the kernel killed any of a container's processes in a period. Waits for a late event.</summary>
    public static async Task<bool> HappenedAsync(
        EngineSession session,
        string containerId,
        DateTimeOffset started,
        DateTimeOffset finished,
        CancellationToken stop
    )
    {
        var desired = new ContainerEventsParameters
        {
            Since = EngineAccess.FormatTime(started),
            Until = EngineAccess.FormatTime(finished + MaxEventDelay),
            Filters = EngineAccess.Filters(("container", [containerId]), ("event", ["oom"])),
        };
        try
        {
#pragma warning disable CS0618 // The other overload never stops calling back. Here, the first line is sufficient.
            await using Stream stream = await session.Client.System.MonitorEventsAsync(desired, stop);
#pragma warning restore CS0618
            using var reader = new StreamReader(stream);
            return await reader.ReadLineAsync(stop) is { Length: > 0 } line && EngineEvent.Parse(line).ContainerId == containerId;
        }
        catch (Exception e) when (e is DockerApiException or JsonException || EngineAccess.IsUnreachable(e))
        {
            // The exit code is known and is reported without this reason.
            return false;
        }
    }

    private static DateTimeOffset? At(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset at) && at.Year > 1 ? at : null;
}
