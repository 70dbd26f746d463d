// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Interprets a container's state to determine its task's outcome.</summary>
internal static class ContainerExitStatus
{
    // The exit codes after SIGKILL and SIGTERM: 128 plus the signal number.
    internal const int Killed = 137;
    private const int Terminated = 143;

    // What a restarting engine records for a container whose exit status it has lost.
    private const int StatusLost = 255;
    private const int MaxProbeOutputLength = 200;

    /// <summary>Returns whether a container's labels identify it as belonging to the task.</summary>
    public static bool BelongsTo(IDictionary<string, string>? labels, ClusterTask task) =>
        labels is not null
        && labels.TryGetValue(ContainerLabels.Owner, out string? owner)
        && owner == task.NodeId
        && labels.TryGetValue(ContainerLabels.TaskId, out string? id)
        && id == task.Id;

    /// <summary>Returns whether the container was started, even if it has since exited.</summary>
    public static bool WasStarted(ContainerInspectResponse container) =>
        container.State is { Running: true }
        || (DateTimeOffset.TryParse(container.State?.StartedAt, CultureInfo.InvariantCulture, out DateTimeOffset at) && at.Year > 1);

    public static bool HasExited(ContainerInspectResponse container) =>
        WasStarted(container) && container.State?.Running != true && container.State?.Restarting != true;

    public static bool IsAlive(ContainerInspectResponse? container) =>
        container is not null && WasStarted(container) && !HasExited(container);

    /// <summary>Returns whether the exit code is one that an engine shutdown or crash leaves behind.</summary>
    public static bool IsEngineRestartCode(long code) => code is Killed or Terminated or StatusLost;

    /// <summary>Gets how long an exited container ran, or null if unknown, such as after a power failure.</summary>
    public static TimeSpan? GetRunTime(ContainerInspectResponse container)
    {
        if (
            !DateTimeOffset.TryParse(container.State?.StartedAt, CultureInfo.InvariantCulture, out DateTimeOffset start)
            || !DateTimeOffset.TryParse(container.State?.FinishedAt, CultureInfo.InvariantCulture, out DateTimeOffset end)
            || end == default
        )
        {
            return null;
        }

        // Older engines record the start only after the process is running, by which time a short program may have exited.
        return end > start ? end - start : TimeSpan.Zero;
    }

    public static bool IsStartingHealth(ContainerInspectResponse container) => container.State?.Health?.Status == "starting";

    public static bool IsUnhealthy(ContainerInspectResponse container) => container.State?.Health?.Status == "unhealthy";

    public static string DescribeUnhealthy(ContainerInspectResponse container)
    {
        HealthcheckResult? last = container.State?.Health?.Log?.LastOrDefault();
        string output = (last?.Output ?? "").Trim().ReplaceLineEndings(" ");
        output = output.Length > MaxProbeOutputLength ? output[..MaxProbeOutputLength] + "…" : output;
        return last is null
            ? SwarmKitTexts.ContainerUnhealthy
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{SwarmKitTexts.ContainerUnhealthy}: the health check exited "
                    + $"with code {last.ExitCode}{(output.Length > 0 ? ": " : "")}{output}"
            );
    }

    /// <summary>
    /// Returns whether the container has been or is being removed. During a forced removal, the engine still reports the killed container,
    /// with a special status.
    /// </summary>
    public static bool IsRemoved(ContainerInspectResponse? container) =>
        container is null || container.State?.Dead == true || container.State?.Status is "removing" or "dead";

    public static void ThrowIfGone(ContainerInspectResponse? container, string name)
    {
        if (container is null)
        {
            throw Removed(name);
        }
    }

    /// <param name="container">The state of the exited container, or null if it was removed.</param>
    /// <param name="name">The name of the container.</param>
    /// <param name="outOfMemory">True if the engine reported that the container exceeded its memory limit.</param>
    /// <param name="isStopped">True if this node has stopped or killed the container.</param>
    public static void ThrowIfFailed(ContainerInspectResponse? container, string name, bool outOfMemory = false, bool isStopped = false)
    {
        ThrowIfGone(container, name);
        State state = container!.State ?? new State();
        int code = (int)state.ExitCode;
        if (code == 0 && string.IsNullOrEmpty(state.Error))
        {
            return;
        }

        // A container that exited before it was removed keeps its exit code.
        if (code == Killed && IsRemoved(container))
        {
            throw Removed(name);
        }

        string reason;
        if (state.OOMKilled || outOfMemory)
        {
            reason = ": out of memory: it exceeded its limit";
        }
        else if (!string.IsNullOrEmpty(state.Error))
        {
            reason = $": {state.Error.Trim()}";
        }
        else if (code == Killed && !isStopped)
        {
            reason = $": killed externally by SIGKILL{DescribeMemoryLimit(container)}";
        }
        else
        {
            reason = "";
        }

        throw new TaskExitException(code, string.Create(CultureInfo.InvariantCulture, $"task: non-zero exit ({code}){reason}"))
        {
            IsOutOfMemory = state.OOMKilled || outOfMemory,
        };
    }

    // The OOM killer also uses SIGKILL, and a busy engine may miss the OOM event.
    private static string DescribeMemoryLimit(ContainerInspectResponse container) =>
        container.HostConfig is { Memory: > 0 } host
            ? string.Create(CultureInfo.InvariantCulture, $", or because it exceeded its memory limit of {host.Memory} bytes")
            : "";

    public static TaskExitException Removed(string name) =>
        new(TaskExitException.UnknownExitCode, $"container {name} was removed externally");
}
