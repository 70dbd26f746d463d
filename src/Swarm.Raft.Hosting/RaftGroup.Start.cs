// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Performs the network and disk I/O for <see cref="MemberBootstrap"/>, and reports when a majority of the data directories has been lost.
/// </summary>
public partial class RaftGroup
{
    private const byte Ask = 0;
    private const byte Invite = 1;
    private const byte Replace = 2;
    private const int MaxUnansweredPolls = 5;
    private const int RoundsBeforeAlone = 14;
    private const int LocalRoundsBeforeAlone = 8;

    // About 30 seconds, which is time enough to start the other members by hand.
    private const int RoundsBeforeWarning = 40;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private readonly Lock _starting = new();
    private readonly CancellationTokenSource _stop = new();
    private RaftInitialState _initial = new();
    private Task _background = Task.CompletedTask;
    private MemberBootstrap? _start;
    private int _savedVersion;
    private volatile string? _lostQuorum;

    private static string GetHistoryName(ulong history) => history.ToString("x", CultureInfo.InvariantCulture);

    private static ulong NextRandom() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    private static bool IsLoopback(string? address) => Uri.TryCreate($"tcp://{address}", UriKind.Absolute, out Uri? uri) && uri.IsLoopback;

    /// <returns>The directory's guard, or null on a simulated disk.</returns>
    private StateDirectoryGuard? CheckDirectory(string directory)
    {
        if (Options.Members.Count <= 1 && !Options.Join && !Options.IsEphemeral && Options.Environment.LacksVolume(directory))
        {
            throw new IOException(
                $"The Raft group '{Name}' cannot start: {directory} is not on a volume, so its state would be lost when this container is "
                    + "replaced. Mount a volume there, or set RaftGroupOptions.IsEphemeral if the state is disposable."
            );
        }

        StateDirectoryGuard? guard =
            Options.Environment.Files == IBlockFileSystem.Default ? new(Options.Directory, Options.Owner, Options.PreviousOwner) : null;
        return guard?.FindProblem("RaftGroupOptions.Directory", "RaftGroupOptions.PreviousOwner") is { } problem
            ? throw new IOException($"The Raft group '{Name}' cannot start: {problem}")
            : guard;
    }

    /// <summary>Removes all other members and starts a new history, so that the option no longer matches after a restart.</summary>
    private DirectoryRecord ForceNewGroup(string directory, DirectoryRecord record)
    {
        ulong last = _disk!.LastIndex;
        _initial = _initial.ForceNewGroup(record.Id);
        _disk.Write(_initial.Entries.Span[^(int)(_initial.HardState.Commit - last)..], _initial.HardState);
        _disk.Sync();
        var forced = new DirectoryRecord(record.Directory) { Id = record.Id, History = NextRandom() };
        forced.Write(Options.Environment.Files, directory);
        return forced;
    }

    private void SaveStart()
    {
        int version = _start!.Version;
        _initial = _start.Record.Save(Options.Environment.Files, Path.GetFullPath(Options.Directory), _disk!, Options.Id);
        _savedVersion = version;
        if (_start.IsDecided && Id != Options.Id)
        {
            GroupLog.DirectoryLost(_logger, Options.Directory, Options.Id, Name, Id);
        }
    }

    private void StartNode()
    {
        // A different seed for each member prevents repeated split votes.
        Options.Node.Core.Id = Options.Node.Core.Seed = Id;
        _transport!.Identify(Id, _start!.Record.History);
        RaftWorkQueues workQueues = Options.Environment.CreateWorkQueues(Id);
        _node = new RaftNode(
            Options.Node,
            _initial,
            new RaftNodeDependencies
            {
                Storage = new RaftDiskStorage(_disk!, workQueues.Snapshots, workQueues.Storage),
                StateMachine = Machine,
                Transport = _transport.Messages,
                Observer = new Observer(this),
                WorkQueues = workQueues,
                Time = Time,
            }
        );
        WatchLeadership(_node);
        _transport.Start(_node);
        _node.Start();
        if (Options.Members.Count <= 1 && !Options.Join)
        {
            // A single member does not have to wait for an election timeout.
            _node.Campaign();
        }

        _lostQuorum = null;
        GroupLog.MemberStarted(_logger, Id, Name, Options.Directory);
        if (Options.Members.Count == 0)
        {
            GroupLog.RunningAlone(_logger, Id, Name);
        }
        else if (Options.Tls.EffectiveCertificate is null)
        {
            bool isLocal = IsLoopback(Options.Listen ?? Options.Members.GetValueOrDefault(Options.Id));
            GroupLog.Unauthenticated(_logger, isLocal ? LogLevel.Information : LogLevel.Warning, Id, Name);
        }

        _started.TrySetResult(_node);
    }

    private Task RunAsync(CancellationToken stop) => Task.WhenAll(MaintainMembershipAsync(stop), AnnounceAddressAsync(stop));

    private async Task MaintainMembershipAsync(CancellationToken stop)
    {
        try
        {
            if (_node is null)
            {
                await PollUntilDecidedAsync(stop);

                // Make sure that the record is saved: another thread may still be writing it after an invitation, or may have failed to.
                Update(static _ => { });
                StartNode();
            }

            for (int silent = 0; ; silent = Leader == 0 ? silent + 1 : 0)
            {
                await Task.Delay(PollInterval, Time, stop);
                await ReplaceLostMemberAsync(stop);
                await FindLostQuorumAsync(silent, stop);
            }
        }
        catch (OperationCanceledException)
        {
            // The member is stopping.
        }
#pragma warning disable CA1031 // The error of the disk is reported by all later calls.
        catch (Exception e)
#pragma warning restore CA1031
        {
            new Observer(this).Failed(e);
            _started.TrySetException(
                new RaftException($"This member of the Raft group '{Name}' has stopped: {e.Message}", RaftErrorCode.Stopped, 0, e)
            );
        }
    }

    private async Task PollUntilDecidedAsync(CancellationToken stop)
    {
        // An existing group can't contact a member that isn't listening, so silence proves nothing until then.
        while (_transport!.ListenProblem is not null)
        {
            await Task.Delay(PollInterval, Time, stop);
        }

        // An existing group's leader tries to connect every second, but if this machine was down, TCP can take up to 4 s to retransmit the
        // SYN, so wait 4.5 s. With a loopback address, all members are local and 1.4 s is enough.
        bool isLocal = IsLoopback(Options.Members.GetValueOrDefault(Options.Id));
        int roundsBeforeAlone = isLocal ? LocalRoundsBeforeAlone : RoundsBeforeAlone;
        string reported = "";
        for (int round = 1; !_start!.IsDecided; round++)
        {
            ConcurrentDictionary<string, MemberReport> reports = await RequestAllReportsAsync(stop);
            if (round == roundsBeforeAlone)
            {
                Update(static start => start.StartAlone());
            }

            if (!_start.IsDecided && round % MaxUnansweredPolls == 0)
            {
                await FindLostQuorumAsync(reports, stop);
                string reason = DescribeStart();
                if (reason != reported || round == RoundsBeforeWarning)
                {
                    reported = reason;
                    LogLevel level = round < RoundsBeforeWarning ? LogLevel.Information : LogLevel.Warning;
                    GroupLog.MemberWaiting(_logger, level, Options.Id, Name, reason);
                }
            }

            await Task.Delay(
                _start.IsDecided ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Min(50 * round, PollInterval.TotalMilliseconds)),
                Time,
                stop
            );
        }
    }

    /// <summary>Asks all known members for their reports, and returns them by address.</summary>
    private async Task<ConcurrentDictionary<string, MemberReport>> RequestAllReportsAsync(CancellationToken stop)
    {
        var reports = new ConcurrentDictionary<string, MemberReport>();
        (string[] peers, int version) = GetPeers();
        await Task.WhenAll(
            peers.Select(async address =>
            {
                MemberReport? report = await RequestReportAsync(address, new byte[] { Ask }, stop);
                if (report is not null)
                {
                    reports[address] = report;
                }

                Update(start => start.Receive(address, report, version));
            })
        );
        return reports;
    }

    /// <summary>Updates the startup state and persists it before other members can see it.</summary>
    private void Update(Action<MemberBootstrap> change)
    {
        lock (_starting)
        {
            change(_start!);
            if (_start!.Version != _savedVersion)
            {
                SaveStart();
            }
        }
    }

    private (string[] Peers, int Version) GetPeers()
    {
        lock (_starting)
        {
            string? own = Options.Members.GetValueOrDefault(Options.Id);
            return (
                [
                    .. _start!
                        .Peers.Concat(_transport!.InboundAddresses)
                        .Concat(Members.Values)
                        .Where(a => a.Length > 0 && a != own)
                        .Distinct(),
                ],
                _start.Version
            );
        }
    }

    private async Task<MemberReport?> RequestReportAsync(string address, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        try
        {
            return await _transport!.RequestReportAsync(address, request, stop) is { } response ? MemberReport.Decode(response) : null;
        }
        catch (FormatException)
        {
            // Treat a response from an incompatible version as no response.
            return null;
        }
    }

    /// <summary>Responds to another member that is starting, or that has no leader.</summary>
    private async Task<ReadOnlyMemory<byte>> ReportAsync(ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        if (request is { Length: 17 } && request.Span[0] == Invite)
        {
            ulong history = BinaryPrimitives.ReadUInt64LittleEndian(request.Span[1..]);
            ulong id = BinaryPrimitives.ReadUInt64LittleEndian(request.Span[9..]);
            Update(start => start.Invite(history, id));
        }
        else if (request.Length > 1 && request.Span[0] == Replace && _node is not null)
        {
            try
            {
                await ExecuteAsync(GroupRequestKind.ReplaceMember, request[1..], stop);
            }
            catch (Exception e) when (e is RaftException or InvalidOperationException)
            {
                // The member keeps retrying until it is a voter.
            }
        }

        return (await CreateReportAsync(stop)).Encode();
    }

    private async Task<MemberReport> CreateReportAsync(CancellationToken stop)
    {
        RaftNode? node = _node;
        (ulong Term, ulong Index) last = default;
        try
        {
            if (node is not null)
            {
                RaftStatus status = await node.GetStatusAsync(CancellationToken.None).InContext().WaitAsync(stop);
                last = (status.LastTerm, status.LastIndex);
            }
        }
        catch (RaftException)
        {
            // The member has stopped.
        }

        lock (_starting)
        {
            return new MemberReport(Options.Id, _start!.Record)
            {
                Leader = node?.Leader ?? 0,
                Applied = node?.AppliedIndex ?? 0,
                Last = last,
                Members = node is null ? [] : [.. Members.Select(m => ReportedMember.Create(node.Members, m.Key, m.Value))],
            };
        }
    }

    /// <summary>Invites a host to join this group, before it is added as a member.</summary>
    private async Task InviteAsync(ulong id, string address, CancellationToken stop)
    {
        byte[] request = new byte[17];
        request[0] = Invite;
        BinaryPrimitives.WriteUInt64LittleEndian(request.AsSpan(1), _start!.Record.History);
        BinaryPrimitives.WriteUInt64LittleEndian(request.AsSpan(9), id);
        MemberReport? report;
        while ((report = await RequestReportAsync(address, request, stop)) is null)
        {
            // The new member is not running yet.
            await Task.Delay(RetryDelay, Time, stop);
        }

        if (report.Record.Id != id || report.Record.History != _start.Record.History)
        {
            throw new RaftException(
                $"The process at {address} cannot join the Raft group '{Name}' as member {id}: its ID is {report.ConfiguredId}, "
                    + $"and it {(report.Record.Id == 0 ? "is not waiting to join a group" : "is already a member of a group")}. Start it with "
                    + $"{nameof(RaftGroupOptions.Id)} = {id}, {nameof(RaftGroupOptions.Join)} = true and an empty directory.",
                RaftErrorCode.InvalidChange
            );
        }
    }

    private ulong[] FindLostMembers(ReplaceRequest request) => MemberBootstrap.FindPredecessors(request, Members, _node!.Members);

    /// <summary>If this member lost its directory, asks the group to replace the old member.</summary>
    private async Task ReplaceLostMemberAsync(CancellationToken stop)
    {
        if (Id == Options.Id || Machine.Addresses.IsRemoved(Id))
        {
            return;
        }

        var replacement = new ReplaceRequest(Id, Options.Id, Options.Members[Options.Id]);
        if (_node!.Members.IsVoter(Id) && FindLostMembers(replacement).Length == 0)
        {
            return;
        }

        byte[] request = [Replace, .. replacement.Encode()];
        foreach (string address in GetPeers().Peers)
        {
            if (await RequestReportAsync(address, request, stop) is { } report && report.Leader != 0)
            {
                return;
            }
        }
    }

    private async Task FindLostQuorumAsync(int silent, CancellationToken stop)
    {
        if (Leader != 0)
        {
            _lostQuorum = null;
        }
        else if (silent >= MaxUnansweredPolls)
        {
            await FindLostQuorumAsync(await RequestAllReportsAsync(stop), stop);
        }
    }

    /// <summary>
    /// Reevaluates quorum loss on every call, because a directory may have been restored or another member may have forced a new group.
    /// </summary>
    private async Task FindLostQuorumAsync(ConcurrentDictionary<string, MemberReport> reports, CancellationToken stop)
    {
        reports[Options.Members.GetValueOrDefault(Options.Id, "")] = await CreateReportAsync(stop);
        ulong[] lost = MemberReport.FindLostQuorum(reports);
        string? problem = lost.Length > 0 ? GroupErrors.DescribeLostQuorum(Name, lost, reports.Values) : null;
        if (problem is not null && problem != _lostQuorum)
        {
            GroupLog.MajorityLost(_logger, problem);
        }

        _lostQuorum = problem;
    }

    private string DescribeStart()
    {
        lock (_starting)
        {
            return _transport?.ListenProblem ?? GroupErrors.DescribeStartupWait(Options, _start!);
        }
    }

    /// <summary>Runs on the leader to perform the next step in replacing a member that lost its directory.</summary>
    private async Task<object?> ReplaceMemberAsync(RaftNode node, ReplaceRequest request, CancellationToken stop)
    {
        RaftStatus status = await GetLeaderStatusAsync(node);
        RaftAddresses addresses = Machine.Addresses;
        ulong[] lost = FindLostMembers(request);
        if (addresses.IsRemoved(request.Id) || (lost.Length == 0 && !addresses.Members.ContainsKey(request.Id)))
        {
            throw new InvalidOperationException($"Member {request.ConfiguredId} was removed from the Raft group '{Name}'.");
        }

        if (status.Configuration.IsVoter(request.Id) && lost.Length == 0)
        {
            return new AppliedEntry(0, null);
        }

        byte[] address = RaftAddresses.CreateChange(ConfChangeType.AddNode, request.Id, request.Address).Context.ToArray();
        ConfChangeV2 next = MembershipRules.Replace(status, request.Id, lost, address)
            ?? throw new RaftException(
                $"Member {request.Id} has not received the state yet, or the old member is still running.",
                RaftErrorCode.ChangeNotAllowed,
                node.Id
            );
        return await node.ChangeMembersAsync(next, stop);
    }
}
