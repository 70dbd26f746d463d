// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>A container in which to run execs.</summary>
internal sealed record ExecTarget(DockerServices Services, ContainerInspectResponse Container, BusyBox Tools)
{
    public bool UsesHostKernel => Services.Options.UseHostKernel && ContainerRuntime.Of(Container.HostConfig, Services.Info).UsesHostKernel;
}

/// <summary>
/// The process behind an engine exec. The engine cannot signal it and leaves it running when the client disconnects, so it is tagged with a
/// unique environment variable (the marker) that lets a script in the container find it and its children.
/// </summary>
internal sealed class ExecProcess(ExecTarget target, string execId, string marker, string user)
{
    // The engine intercepts the detach keys, so pick an unlikely sequence. The default, Ctrl-P Ctrl-Q, conflicts with shell shortcuts.
    private const string UnusedKeys = "ctrl-@,ctrl-@,ctrl-@";

    private const int MaxStopAttempts = 3;

    private static readonly TimeSpan MaxPollDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan OutOfMemoryWindow = TimeSpan.FromSeconds(5);

    // Uses only builtins. Shells ignore NUL characters in a line. The process group includes children that dropped the marker. Groups
    // come first, because a shell whose child is killed before it would go on to its next command.
    private static readonly string SignalScript = """
        found=
        for process in /proc/[0-9]*; do
            while IFS= read -r line || [ -n "$line" ]; do
                case $line in *"$1"*) found="$found ${process#/proc/}"; break ;; esac
            done <"$process/environ"
        done 2>/dev/null
        for group in $3 $found; do kill -"$2" "-$group"; done 2>/dev/null
        for process in $found; do kill -"$2" "$process"; done 2>/dev/null
        """.ReplaceLineEndings("\n");

    private readonly DateTimeOffset _knownSince = target.Services.Time.GetUtcNow();

    public string ExecId => execId;

    /// <summary>Gets the string that <see cref="Parse"/> accepts.</summary>
    public string Handle => $"{execId}:{marker}:{user}";

    public DockerServices Services => target.Services;

    public double? CpuLimit => OutputThrottle.GetCpuLimit(target.Container.HostConfig);

    public static ExecProcess? Parse(ExecTarget target, string handle) =>
        handle.Split(':', 3) is [string id, string variable, string owner] ? new ExecProcess(target, id, variable, owner) : null;

    /// <summary>Creates an exec, which <see cref="StartAsync"/> starts.</summary>
    /// <exception cref="DockerApiException">The engine rejected the exec.</exception>
    /// <exception cref="SwarmException">Unavailable: the engine is not reachable.</exception>
    public static async Task<ExecProcess> CreateAsync(ExecTarget target, ExecStart start, CancellationToken stop)
    {
        string variable = $"SWARM_EXEC_ID={SystemIdGenerator.Instance.NewId()}";
        var parameters = new ContainerExecCreateParameters
        {
            AttachStdin = true,
            AttachStdout = true,
            AttachStderr = true,
            TTY = start.TerminalSize is not null,
            Cmd = [.. start.Command],
            Env = [.. start.Env, variable],
            User = start.User,
            WorkingDir = start.Dir,
            DetachKeys = UnusedKeys,
        };
        ContainerExecCreateResponse created = await target.Services.Access.CallAsync<ContainerExecCreateResponse>(
            (client, token) => client.Exec.CreateContainerExecAsync(target.Container.ID, parameters, token),
            stop
        );
        return new ExecProcess(target, created.ID, variable, start.User);
    }

    /// <summary>Gets the state, or null if the container has stopped or the engine has forgotten the exec.</summary>
    public async Task<ContainerExecInspectResponse?> InspectAsync(CancellationToken stop)
    {
        try
        {
            return await Services.Access.CallAsync<ContainerExecInspectResponse>(
                (client, token) => client.Exec.InspectContainerExecAsync(execId, token),
                stop
            );
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            return null;
        }
    }

    /// <summary>Starts the process. If that fails, it may be running anyway, so it is stopped in the background.</summary>
    public async Task<ExecConnection> StartAsync(TerminalSize? terminal, CancellationToken stop)
    {
        try
        {
            return await ExecConnection.OpenAsync(Services.Access, execId, terminal, stop);
        }
        catch (Exception e) when (e is not DockerApiException)
        {
            _ = StopAsync();
            throw;
        }
    }

    /// <summary>
    /// Waits for the process to start, which happens after the engine accepts the connection. Returns false if it fails to start.
    /// </summary>
    public async Task<bool> WaitForStartAsync(CancellationToken stop) => HasStarted(await PollUntilSettledAsync(stop));

    /// <summary>Finds out whether the process has started, after its start request went unanswered.</summary>
    public async Task<bool> ResolveStartAsync(CancellationToken stop) => HasStarted(await SettleAsync(stop));

    /// <summary>
    /// Kills the process if a delayed start request still arrives, since nothing would enforce its timeout. The engine cannot delete an
    /// exec, so this lasts until the container stops. Failures are logged.
    /// </summary>
    public async Task KillIfStartedLateAsync()
    {
        using ContainerWatch watch = Services.Events.Watch(target.Container.ID);
        try
        {
            while (await InspectAsync(CancellationToken.None) is { ExitCode: null } state)
            {
                await (state.Running ? KillAsync(CancellationToken.None) : watch.WaitAsync(CancellationToken.None));
            }
        }
        catch (Exception e) when (e is DockerApiException or SwarmException or ObjectDisposedException or OperationCanceledException)
        {
            DockerLog.ExecNotStopped(Services.Logger, target.Container.ID, e.Message);
        }
    }

    /// <summary>Waits for a read. A running program may be silent for any time, but the output of one that has exited must end.</summary>
    /// <exception cref="SwarmException">Unavailable: the connection has stalled.</exception>
    public async Task<ExecChunk?> WaitForOutputAsync(Task<ExecChunk?> read, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await read.WaitAsync(Services.Options.CallTimeout, Services.Time, stop);
            }
            catch (TimeoutException)
            {
                if (await HasExitedAsync(stop))
                {
                    return await Services.Access.LimitAsync(read.WaitAsync, stop);
                }
            }
        }
    }

    /// <summary>Waits for the exit code. Polls, because the output can close just before the engine has it.</summary>
    /// <exception cref="TaskExitException">The engine has forgotten the process, which has therefore been killed.</exception>
    public async Task<int> WaitAsync(CancellationToken stop)
    {
        if (await PollAsync(static s => s is { Running: false, ExitCode: not null }, stop) is { ExitCode: { } exitCode })
        {
            return (int)exitCode;
        }

        return await KillForgottenAsync(stop)
            ? throw new TaskExitException("the Docker Engine restarted and lost track of the command")
            : ContainerExitStatus.Killed;
    }

    /// <summary>
    /// Kills a process whose exec no longer exists, as after an engine restart with live restore.
    /// Returns false if the container has stopped.
    /// </summary>
    public async Task<bool> KillForgottenAsync(CancellationToken stop)
    {
        try
        {
            if (await Services.InspectAsync(target.Container.ID, stop) is not { State.Running: true })
            {
                return false;
            }

            await SignalAsync("KILL", stop);
            return true;
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            return false;
        }
    }

    /// <summary>Explains an exit code of 137, or returns null unless the container ran out of memory, stopped or was removed.</summary>
    public async Task<TaskExitException?> ExplainKillAsync(CancellationToken stop)
    {
        // OOM events do not identify the process, so consider only recent ones.
        DateTimeOffset now = Services.Time.GetUtcNow();
        DateTimeOffset since = now - _knownSince < OutOfMemoryWindow ? _knownSince : now - OutOfMemoryWindow;
        if (await EngineHistory.FindAsync(Services.Access, target.Container.ID, ["oom"], since, now, stop) is not null)
        {
            return new TaskExitException(ContainerExitStatus.Killed, "the sandbox ran out of memory") { IsOutOfMemory = true };
        }

        // A container stops a moment after its commands. The wait above has given it that time.
        ContainerInspectResponse? state = await Services.InspectAsync(target.Container.ID, stop);
        if (ContainerExitStatus.IsRemoved(state))
        {
            return new TaskExitException("the sandbox's container was removed");
        }

        return state is { State.Running: true } ? null : new TaskExitException("the sandbox stopped") { IsEvicted = true };
    }

    /// <summary>Gives the process a moment to exit, and returns whether it did.</summary>
    public async Task<bool> WaitBrieflyAsync(CancellationToken stop)
    {
        long begun = Services.Time.GetTimestamp();
        return await PollAsync(state => !state.Running || Services.Time.GetElapsedTime(begun) > GracePeriod, stop) is not { Running: true };
    }

    /// <summary>Sends SIGHUP to the process, then SIGKILL to whatever remains. Failures are logged.</summary>
    public async Task StopAsync(bool linger = false)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await StopOnceAsync(linger, CancellationToken.None);
                return;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable && attempt < MaxStopAttempts)
            {
                await Task.Delay(Services.Options.ReconnectDelay, Services.Time);
            }
            catch (Exception e) when (e is DockerApiException or SwarmException or ObjectDisposedException or OperationCanceledException)
            {
                string reason = e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message;
                DockerLog.ExecNotStopped(Services.Logger, target.Container.ID, reason);
                return;
            }
        }
    }

    public async Task KillAsync(CancellationToken stop)
    {
        if (await SettleAsync(stop) is not { Running: true } state)
        {
            return;
        }

        // Unlike the script, this also works when the container has used up its pid limit.
        if (OperatingSystem.IsLinux() && target.UsesHostKernel && HostKernel.TryKill(target.Container.ID, state.Pid, marker))
        {
            return;
        }

        try
        {
            await SignalAsync("KILL", stop);
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            // The container has just stopped.
        }

        await RequireExitAsync(stop);
    }

    private static bool HasStarted(ContainerExecInspectResponse? state) => state is not { Pid: 0, ExitCode: null or 126 or 127 or 128 };

    private async Task<bool> HasExitedAsync(CancellationToken stop)
    {
        try
        {
            return await InspectAsync(stop) is not { Running: true };
        }
        catch (Exception e) when (e is SwarmException or DockerApiException)
        {
            return false;
        }
    }

    private async Task StopOnceAsync(bool linger, CancellationToken stop)
    {
        if (await SettleAsync(stop) is { Running: true } && !(linger && await WaitBrieflyAsync(stop)))
        {
            await SignalAsync("HUP", stop);
            _ = await WaitBrieflyAsync(stop);

            // Children can outlive the program.
            await SignalAsync("KILL", stop);
            await RequireExitAsync(stop);
        }
    }

    // Gets the state once the start has succeeded or failed, or its request is known to be lost.
    private async Task<ContainerExecInspectResponse?> SettleAsync(CancellationToken stop)
    {
        ContainerExecInspectResponse? state = await InspectAsync(stop);
        if (state is { Running: false, ExitCode: null })
        {
            // A start request can be waiting for the container's lock, as this inspection does. The exec then counts as running.
            _ = await Services.InspectAsync(target.Container.ID, stop);
            long begun = Services.Time.GetTimestamp();
            state = await PollAsync(s => s.Running || s.ExitCode is not null || Services.Time.GetElapsedTime(begun) > GracePeriod, stop);
        }

        return state is { Running: true, Pid: 0 } ? await PollUntilSettledAsync(stop) : state;
    }

    private Task<ContainerExecInspectResponse?> PollUntilSettledAsync(CancellationToken stop) =>
        Services.Access.LimitAsync(token => PollAsync(static state => state.Pid != 0 || state.ExitCode is not null, token), stop);

    private async Task RequireExitAsync(CancellationToken stop)
    {
        if (!await WaitBrieflyAsync(stop))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "cannot kill the program: it may have cleared its environment or used up the container's pid limit"
            );
        }
    }

    private async Task<ContainerExecInspectResponse?> PollAsync(Func<ContainerExecInspectResponse, bool> isDone, CancellationToken stop)
    {
        TimeSpan delay = TimeSpan.FromMilliseconds(2);
        while (true)
        {
            ContainerExecInspectResponse? state = await InspectAsync(stop);
            if (state is null || isDone(state))
            {
                return state;
            }

            await Task.Delay(delay, Services.Time, stop);
            delay = delay < MaxPollDelay ? delay * 1.5 : delay;
        }
    }

    private async Task SignalAsync(string signal, CancellationToken stop)
    {
        // On the engine's machine, the program can be found even if it has cleared its environment.
        string groups = "";
        bool isVisible = ContainerRuntime.Of(target.Container.HostConfig, Services.Info).UsesHostKernel;
        if (isVisible && await InspectAsync(stop) is { Running: true } state && OperatingSystem.IsLinux())
        {
            groups = string.Join(' ', HostKernel.FindGroups(target.Container.ID, state.Pid));
        }

        if (!await TrySignalAsync(["/bin/sh"], signal, groups, stop))
        {
            await target.Tools.InstallAsync(target.Container, stop);
            _ = await TrySignalAsync([BusyBox.Program, "sh"], signal, groups, stop);
        }
    }

    // Runs as the same user as the program, because other users may not read its environment.
    private Task<bool> TrySignalAsync(string[] shell, string signal, string groups, CancellationToken stop) =>
        Services.Access.CallAsync<bool>(
            async (_, token) =>
            {
                string[] command = [.. shell, "-c", SignalScript, "swarm-kill", marker, signal, groups];
                var start = new ExecStart
                {
                    Command = { command },
                    User = user,
                    Dir = "/",
                };
                ExecProcess script = await CreateAsync(target, start, token);
                using ExecConnection connection = await ExecConnection.OpenAsync(Services.Access, script.ExecId, null, token);

                // The script is silent, so any output is an error, such as a missing shell.
                return await connection.ReadAsync(token) is null;
            },
            stop
        );
}
