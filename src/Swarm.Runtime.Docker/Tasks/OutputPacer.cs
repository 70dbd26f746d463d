// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker;

/// <summary>
/// Pauses the reader of an attach connection. The engine logs a container's output only as fast as attached clients read it, so a program
/// that prints too much blocks, and loses nothing. Not thread-safe.
/// </summary>
/// <remarks>
/// When a program exits, the engine allows two seconds for its last output, and reports the exit only after that output is drained
/// (moby/moby#41827). Meanwhile, it holds the container's lock. So a pause continues only while the engine promptly confirms that the
/// container is running.
/// </remarks>
internal sealed class OutputPacer(DockerServices services, TaskContainer container, double cpuLimit)
{
    private const double MaxCpus = 0.75;

    // Estimated CPU time of the engine, its shim and this process. The engine makes a system call for each line that it logs.
    private const double ChunkMicroseconds = 150;
    private const double ByteMicroseconds = 0.048;
    private const double LineMicroseconds = 8;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromMilliseconds(300);

    // Short-lived tasks need no connection.
    private static readonly TimeSpan AttachDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReattachDelay = TimeSpan.FromSeconds(5);

    private readonly OutputBudget _budget = new(Math.Min(cpuLimit, MaxCpus), services.Time);
    private Task<bool>? _check;
    private long _checkedAt;

    /// <summary>
    /// Gets whether all of a container's output must be paced. Logging takes the engine about one CPU at most, and Podman does not hold
    /// back output for attached clients in the same way.
    /// </summary>
    public static bool IsNeeded(double? cpuLimit, DockerServices services) => cpuLimit < 1 && !services.Access.IsPodman;

    /// <summary>Attaches to a container only to pace it. Completes when canceled, and never throws.</summary>
    public async Task RunAsync(bool hasTerminal, CancellationToken stop)
    {
        bool hasWarned = false;
        for (TimeSpan delay = AttachDelay; !stop.IsCancellationRequested; delay = ReattachDelay)
        {
            try
            {
                await Task.Delay(delay, services.Time, stop);
                using ExecConnection connection = await ExecConnection.AttachAsync(
                    services.Access,
                    container.Id!,
                    "stdout=1&stderr=1",
                    stop,
                    hasTerminal
                );
                while (await connection.ReadAsync(stop) is { } chunk)
                {
                    int lines = chunk.Data.Span.Count((byte)'\n');
                    _budget.Charge(ChunkMicroseconds + (chunk.Data.Length * ByteMicroseconds) + (lines * LineMicroseconds));
                    await PauseAsync(stop);
                }
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (Exception e)
            {
                // The container is unaffected, and its controller reports it if the engine is unreachable or the container is gone.
                bool isExpected = e is SwarmException || (e is DockerApiException api && api.StatusCode == HttpStatusCode.NotFound);
                if (!isExpected && !hasWarned)
                {
                    hasWarned = true;
                    DockerLog.OutputNotPaced(services.Logger, container.Name, e.Message);
                }
            }
        }
    }

    /// <summary>Waits until the throttle allows another read, or the program may have exited.</summary>
    private async Task PauseAsync(CancellationToken stop)
    {
        TimeSpan delay = _budget.GetDelay();
        while (delay > TimeSpan.Zero && await IsRunningAsync(stop))
        {
            TimeSpan untilCheck = CheckInterval - services.Time.GetElapsedTime(_checkedAt);
            double milliseconds = Math.Clamp(untilCheck.TotalMilliseconds + 1, 1, delay.TotalMilliseconds);
            await Task.Delay(TimeSpan.FromMilliseconds(milliseconds), services.Time, stop);
            delay = _budget.GetDelay();
        }
    }

    private async Task<bool> IsRunningAsync(CancellationToken stop)
    {
        // A program that is asked to stop must be able to finish writing.
        if (container.IsStopped || container.IsBeingRemoved || container.HasExited)
        {
            return false;
        }

        if (_check is null || (_check.IsCompleted && services.Time.GetElapsedTime(_checkedAt) >= CheckInterval))
        {
            _checkedAt = services.Time.GetTimestamp();
            _check = CheckAsync(stop);
            await ((Task)_check.WaitAsync(CheckTimeout, services.Time, stop)).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
            );
        }

        return _check.IsCompleted && await _check;
    }

    private async Task<bool> CheckAsync(CancellationToken stop)
    {
        try
        {
            ContainerInspectResponse? state = await services.InspectAsync(container.Id!, stop);
            return state is { State.Running: true };
        }
        catch (Exception e) when (e is SwarmException or DockerApiException or OperationCanceledException)
        {
            return false;
        }
    }
}
