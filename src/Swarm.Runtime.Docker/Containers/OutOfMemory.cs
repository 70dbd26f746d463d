// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using Docker.DotNet;
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Detects whether a container was OOM-killed. The engine sets <c>OOMKilled</c> only if it is notified before the container exits. The
/// "oom" event is reliable, but may arrive after the exit.
/// </summary>
internal static class OutOfMemory
{
    private static readonly TimeSpan MaxEventDelay = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Checks the container state, falling back to the event stream if it is inconclusive. Waits at most 2 seconds, as measured by the
    /// engine's clock.
    /// </summary>
    public static async Task<bool> WasKilledAsync(EngineSession session, ContainerInspectResponse container, CancellationToken stop)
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

        return await OccurredAsync(session, container.ID, started, finished, stop);
    }

    /// <summary>
    /// Checks whether any of a container's processes was OOM-killed in the given period, waiting briefly in case the event is late.
    /// </summary>
    public static async Task<bool> OccurredAsync(
        EngineSession session,
        string containerId,
        DateTimeOffset started,
        DateTimeOffset finished,
        CancellationToken stop
    )
    {
        // Podman has no such event.
        if (session.IsPodman)
        {
            return false;
        }

        var desired = new ContainerEventsParameters
        {
            Since = EngineAccess.FormatTime(started),
            Until = EngineAccess.FormatTime(finished + MaxEventDelay),
            Filters = EngineAccess.Filters(("container", [containerId]), ("event", ["oom"])),
        };
        try
        {
#pragma warning disable CS0618 // The other overload never stops calling back, and we only need the first line.
            await using Stream stream = await session.Client.System.MonitorEventsAsync(desired, stop);
#pragma warning restore CS0618
            using var reader = new StreamReader(stream);
            return await reader.ReadLineAsync(stop) is { Length: > 0 } line && EngineEvent.Parse(line).ContainerId == containerId;
        }
        catch (Exception e) when (e is DockerApiException or JsonException || EngineAccess.IsUnreachable(e))
        {
            // The exit code can still be reported without the cause.
            return false;
        }
    }

    private static DateTimeOffset? At(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset at) && at.Year > 1 ? at : null;
}
