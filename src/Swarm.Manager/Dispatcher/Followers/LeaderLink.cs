// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The I/O adapter for <see cref="LeaderReports"/>. It keeps a stream open to the current leader and forwards writes for this manager's
/// nodes. Runs only in the dispatcher's mailbox.
/// </summary>
internal sealed class LeaderLink(IOtherManagers group, StoreWriter writer, LeaderMachineRunner runner, DispatcherMachine machine)
{
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly List<Task> _announcements = [];

    private (ChannelWriter<ServedNodeChanges> Reports, CancellationTokenSource End)? _link;
    private bool _isRunning;
    private bool _watchesQuorum;
    private bool _mustProbe;

    /// <summary>Reports to the leader for as long as this manager is a follower. Call this after every leader change.</summary>
    public void Run() => runner.Mailbox.Observe(RunAsync());

    private async Task RunAsync()
    {
        if (_isRunning)
        {
            return;
        }

        _isRunning = true;
        while (!runner.IsStopped && group.Leaders.Current is { IsLocal: false, ServesAllNodes: false } route)
        {
            await ReportAsync(route);
            await group.Leaders.PauseAsync(route.StreamsCanceled);
        }

        _isRunning = false;
    }

    /// <summary>
    /// Watches for quorum loss while a stop announcement is pending, so that the last manager's shutdown is not held up waiting for a
    /// leader.
    /// </summary>
    public void WatchQuorum(Task announcement) => runner.Mailbox.Observe(WatchQuorumAsync(announcement));

    private async Task WatchQuorumAsync(Task announcement)
    {
        _announcements.Add(announcement);
        if (_watchesQuorum)
        {
            return;
        }

        _watchesQuorum = true;
        while (HasOpenAnnouncement() && !runner.IsStopped)
        {
            await group.Leaders.PauseAsync(runner.Stopping);
            if (HasOpenAnnouncement() && group.Leaders.Current is null && await group.HasLostQuorumAsync())
            {
                runner.Step(_ => machine.OnQuorumLost());
            }
        }

        _watchesQuorum = false;
    }

    public void Send(ServedNodeChanges report) => _link?.Reports.TryWrite(report);

    public void Close() => _link?.End.Cancel();

    /// <summary>Executes a write on the leader, transparently retrying across leader changes.</summary>
    /// <exception cref="SwarmException">The write failed or timed out waiting for a leader.</exception>
    public async Task WriteAsync(DispatcherCommand.ForNodes command, CancellationToken cancellationToken)
    {
        long start = runner.Mailbox.Time.GetTimestamp();
        while (true)
        {
            LeaderRoute? route = group.Leaders.Current;
            try
            {
                await (
                    route is { IsLocal: false }
                        ? SendAsync(route, command)
                        : writer.SubmitAsync(command.Name, command.Apply, cancellationToken)
                );
                return;
            }
            catch (SwarmException e)
                when (e.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown
                    && runner.Mailbox.Time.GetElapsedTime(start) < WriteTimeout
                )
            {
                await group.Leaders.PauseAsync(cancellationToken);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    private bool HasOpenAnnouncement()
    {
        _announcements.RemoveAll(static announcement => announcement.IsCompleted);
        return _announcements.Count > 0;
    }

    private async Task SendAsync(LeaderRoute route, DispatcherCommand.ForNodes command)
    {
        DateTime deadline = (runner.Mailbox.Time.GetUtcNow() + WriteTimeout).UtcDateTime;
        try
        {
            await new ServedNodes.ServedNodesClient(route.Invoker).WriteAsync(command.ToRequest(), null, deadline, route.StreamsCanceled);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.InvalidArgument or StatusCode.ResourceExhausted)
        {
            throw RpcErrors.ToSwarmException(e);
        }
        catch (Exception e) when (e is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException)
        {
            _mustProbe = true;
            throw new SwarmException(SwarmErrorCode.OutcomeUnknown, "the leader did not acknowledge the report. Try again in a moment", e);
        }
    }

    private async Task ReportAsync(LeaderRoute route)
    {
        var reports = Channel.CreateUnbounded<ServedNodeChanges>();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(route.StreamsCanceled, runner.Stopping);
        _link = (reports.Writer, end);
        try
        {
            // Check that large packets get through. Otherwise the small reports could succeed and keep nodes on a manager that cannot
            // deliver their task statuses.
            if (_mustProbe)
            {
                await MtuProbe.SendAsync(route.Invoker, runner.Mailbox.Time.GetUtcNow() + WriteTimeout, end.Token);
                _mustProbe = false;
            }

            using AsyncDuplexStreamingCall<ServedNodeChanges, ServedNodeChangesResponse> call = new ServedNodes.ServedNodesClient(
                route.Invoker
            ).Report(cancellationToken: end.Token);
            runner.Step(machine.OnLinkOpened);
            runner.Mailbox.Observe(SendReportsAsync(reports.Reader, call.RequestStream));
            while (await call.ResponseStream.MoveNext(end.Token))
            {
                runner.Step(now => machine.OnLinkResponse(call.ResponseStream.Current, writer.Committed.Index, now));
            }
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            route.ServesAllNodes = true;
            runner.Step(_ => machine.OnLinkRejected());
        }
        catch (Exception e) when (e is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException)
        {
            // The state machine closes the sessions if the link is not restored in time.
        }

        _link = null;
        reports.Writer.Complete();
        runner.Step(_ => machine.OnLinkClosed());
    }

    private static async Task SendReportsAsync(ChannelReader<ServedNodeChanges> reports, IClientStreamWriter<ServedNodeChanges> stream)
    {
        try
        {
            while (await reports.WaitToReadAsync() && reports.TryRead(out ServedNodeChanges? report))
            {
                await stream.WriteAsync(report);
            }
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The call has terminated. The next read surfaces the error.
        }
    }
}
