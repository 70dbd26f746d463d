// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Searches the engine's past events for what a container's state does not show. The engine keeps only its last 256 events, in memory, so
/// finding none proves nothing.
/// </summary>
internal static class EngineHistory
{
    private static readonly TimeSpan MaxEventDelay = TimeSpan.FromSeconds(2);

    // An engine whose clock is behind keeps waiting for the period to end.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Checks whether a container was OOM-killed. The engine sets <c>OOMKilled</c> only if it is notified before the container exits. The
    /// "oom" event is reliable, but may arrive after the exit.
    /// </summary>
    public static async Task<bool> WasOutOfMemoryAsync(EngineAccess access, ContainerInspectResponse container, CancellationToken stop)
    {
        State state = container.State ?? new State();
        bool isSuspect =
            state.ExitCode == ContainerExitStatus.Killed && !ContainerExitStatus.IsRemoved(container) && container.HostConfig?.Memory > 0;
        return state.OOMKilled || (isSuspect && await OccurredAsync(access, container, "oom", stop));
    }

    /// <summary>Checks whether the engine remembers an event from the time when an exited container was running.</summary>
    public static async Task<bool> OccurredAsync(
        EngineAccess access,
        ContainerInspectResponse exited,
        string action,
        CancellationToken stop
    ) =>
        At(exited.State?.StartedAt) is { } started
        && At(exited.State?.FinishedAt) is { } finished
        && await FindAsync(access, exited.ID, [action], started, finished, stop) is not null;

    /// <summary>Finds a container's first event with one of the actions in a period, waiting briefly in case it is late.</summary>
    /// <returns>The event, or null if there is none or the engine cannot tell.</returns>
    public static async Task<EngineEvent?> FindAsync(
        EngineAccess access,
        string container,
        string[] actions,
        DateTimeOffset since,
        DateTimeOffset until,
        CancellationToken stop
    )
    {
        // Podman has different events.
        if (access.IsPodman)
        {
            return null;
        }

        var desired = new ContainerEventsParameters
        {
            Since = EngineAccess.FormatTime(since),
            Until = EngineAccess.FormatTime(until + MaxEventDelay),
            Filters = EngineAccess.Filters(("container", [container]), ("event", actions)),
        };
        using var limit = new CancellationTokenSource(MaxWait, access.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        try
        {
            return await access.CallAsync<EngineEvent?>(ReadAsync, either.Token);
        }
        catch (Exception e) when (e is DockerApiException or SwarmException or OperationCanceledException && !stop.IsCancellationRequested)
        {
            return null;
        }

        async Task<EngineEvent?> ReadAsync(DockerClient client, CancellationToken token)
        {
#pragma warning disable CS0618 // The other overload never stops calling back, and we only need the first line.
            await using Stream stream = await client.System.MonitorEventsAsync(desired, token);
#pragma warning restore CS0618
            using var reader = new StreamReader(stream);
            string? line = await reader.ReadLineAsync(token);
            EngineEvent? found = string.IsNullOrEmpty(line) ? null : EngineEvent.Parse(line);
            return found?.ContainerId is null ? null : found;
        }
    }

    /// <summary>
    /// Lists the <c>create</c>, <c>start</c>, <c>die</c> and <c>destroy</c> events that the engine remembers for a task's container, oldest
    /// first. A name matches every container that has had it. Works with Podman too.
    /// </summary>
    /// <exception cref="SwarmException">Unavailable: the engine is not reachable.</exception>
    public static async Task<List<string>> ListLifecycleAsync(EngineAccess access, string container, string taskId, CancellationToken stop)
    {
        // The period has no end, because the engine's clock may differ from ours. Podman says "died" and "remove".
        var desired = new ContainerEventsParameters
        {
            Since = EngineAccess.FormatTime(DateTimeOffset.UnixEpoch.AddSeconds(1)),
            Filters = EngineAccess.Filters(("container", [container]), ("event", ["create", "start", "die", "died", "destroy", "remove"])),
        };
        try
        {
            return await access.CallAsync<List<string>>(ReadAsync, stop, MaxEventDelay);
        }
        catch (DockerApiException)
        {
            return [];
        }

        async Task<List<string>> ReadAsync(DockerClient client, CancellationToken token)
        {
#pragma warning disable CS0618 // The other overload does not signal when the stream opens.
            await using Stream stream = await client.System.MonitorEventsAsync(desired, token);
#pragma warning restore CS0618
            using var reader = new StreamReader(stream);
            using var limit = new CancellationTokenSource(MaxEventDelay, access.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(token, limit.Token);
            List<string> actions = [];
            try
            {
                while (await reader.ReadLineAsync(either.Token) is { Length: > 0 } line)
                {
                    if (EngineEvent.Parse(line) is { } found && found.Action is { } action && found.TaskId == taskId)
                    {
                        actions.Add(action == "remove" ? "destroy" : action);
                        if (actions[^1] == "destroy" && found.ContainerId == container)
                        {
                            break;
                        }
                    }
                }
            }
            catch (OperationCanceledException) when (!token.IsCancellationRequested)
            {
                // Nothing marks the end of the past events.
            }

            return actions;
        }
    }

    private static DateTimeOffset? At(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset at) && at.Year > 1 ? at : null;
}
