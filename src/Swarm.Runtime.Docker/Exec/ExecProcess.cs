// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>A service's container, in which to run execs.</summary>
internal sealed record ExecTarget(DockerServices Services, ContainerInspectResponse Container, string NodeId);

/// <summary>
/// The process behind an engine exec. The engine cannot signal it and leaves it running when the client disconnects, so it is tagged with a
/// unique environment variable (the marker) that lets the guest find it and its children.
/// </summary>
internal sealed class ExecProcess(ExecTarget target, string execId, string marker, string user)
{
    // The engine intercepts the detach keys, so pick an unlikely sequence. The default, Ctrl-P Ctrl-Q, conflicts with shell shortcuts.
    public const string UnusedKeys = "ctrl-@,ctrl-@,ctrl-@";

    private const int MaxStopAttempts = 3;
    private const string SigHup = "1";
    private const string SigKill = "9";

    private static readonly TimeSpan MaxPollDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(2);

    public string ExecId => execId;

    private DockerServices Services => target.Services;

    /// <summary>Installs the guest in the container if necessary, and starts it.</summary>
    public static async Task<ExecConnection> StartHelperAsync(ExecTarget target, string[] arguments, string user, CancellationToken stop)
    {
        await target.Services.Guest.InstallHelperAsync(target.Services, target.Container, target.NodeId, stop);
        var start = new ExecStart
        {
            Command = { Swarm.Guest.GuestProtocol.Executable, arguments },
            User = user,
            Dir = "/",
        };
        ExecProcess helper = await CreateAsync(target, start, stop);
        return await ExecConnection.OpenAsync(target.Services.Access, helper.ExecId, null, stop);
    }

    /// <summary>Creates an exec, which <see cref="StartAsync"/> starts.</summary>
    /// <exception cref="DockerApiException">The engine rejected the exec.</exception>
    /// <exception cref="SwarmException">Unavailable: the engine is not reachable.</exception>
    public static async Task<ExecProcess> CreateAsync(ExecTarget target, ExecStart start, CancellationToken stop)
    {
        string variable = $"SWARM_EXEC_ID={IIdGenerator.Default.NewId()}";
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

    /// <summary>Waits for the exit code. Polls, because the output can close just before the engine has it.</summary>
    /// <exception cref="TaskExitException">The engine has forgotten the process, which has therefore been killed.</exception>
    public async Task<int> WaitAsync(CancellationToken stop)
    {
        var exited = await PollAsync(static s => !s.Running && s.ExitCode is not null, stop);
        if (exited?.ExitCode is { } exitCode)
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
    private async Task<bool> KillForgottenAsync(CancellationToken stop)
    {
        try
        {
            if (await Services.InspectAsync(target.Container.ID, stop) is not { State.Running: true })
            {
                return false;
            }

            await SignalAsync(SigKill, stop);
            return true;
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            return false;
        }
    }

    /// <summary>Gives the process a moment to exit, and returns whether it did.</summary>
    private async Task<bool> WaitBrieflyAsync(CancellationToken stop)
    {
        long begun = Services.Time.GetTimestamp();
        return await PollAsync(state => !state.Running || Services.Time.GetElapsedTime(begun) > GracePeriod, stop) is not { Running: true };
    }

    /// <summary>Sends SIGHUP to the process, then SIGKILL to whatever remains. Failures are logged.</summary>
    public async Task StopAsync()
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await StopOnceAsync(CancellationToken.None);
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

    private async Task StopOnceAsync(CancellationToken stop)
    {
        if (await SettleAsync(stop) is { Running: true })
        {
            await SignalAsync(SigHup, stop);
            _ = await WaitBrieflyAsync(stop);

            // Children can outlive the program.
            await SignalAsync(SigKill, stop);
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

    // The helper runs as the same user as the program, because other users may not read its environment.
    private async Task SignalAsync(string signal, CancellationToken stop)
    {
        using ExecConnection helper = await StartHelperAsync(target, ["kill", marker, signal], user, stop);
        _ = await Services.Access.LimitAsync(helper.ReadAsync, stop);
    }
}
